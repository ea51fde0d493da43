/** Compares `withRegion` with a Node process that really has the region's time zone and locale. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { type Region, utcRegion } from '../../src/machine/region.ts';
import { someOf } from '../cases.ts';
import { compileCommand } from '../compiled-command.ts';

async function probe(timeZone: string, locale: string, region?: Region): Promise<string[]> {
  const script = await compileCommand('test/machine/region-probes.ts');
  const given = region === undefined ? [] : [JSON.stringify(region)];
  const env = { TZ: timeZone, LC_ALL: locale.replace('-', '_') };
  const { stdout } = await promisify(execFile)(process.execPath, [script, ...given], { env, maxBuffer: 2 ** 24 });
  return stdout.split('\n');
}

const differences = (actual: readonly string[], expected: readonly string[]): string[] =>
  expected.flatMap((line, i) => (line === actual[i] ? [] : `${actual[i]}, instead of ${line}`));

const western: Region = { timeZone: 'Etc/GMT+11', offsetMinutes: -660, locale: 'de-DE' };

test.each(
  someOf([
    { timeZone: 'Europe/Berlin', locale: 'tr-TR', region: utcRegion },
    { timeZone: 'America/Los_Angeles', locale: 'sv-SE', region: utcRegion },
    { timeZone: 'Australia/Lord_Howe', locale: 'ar-EG', region: utcRegion },
    { timeZone: 'Europe/Berlin', locale: 'fr-FR', region: western },
  ]),
)('a host in $timeZone with $locale behaves like one in $region.timeZone', async ({ timeZone, locale, region }) => {
  const expected = await probe(region.timeZone, region.locale);
  expect(differences(await probe(timeZone, locale), expected).length).toBeGreaterThan(1000);
  expect(differences(await probe(timeZone, locale, region), expected).slice(0, 20)).toEqual([]);
});
