/** Compares `withRegion` and `withGroupRegion` with a Node process that really has the time zone and locale. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { type Region, utcRegion } from '../../src/machine/environment/region.ts';
import type { GroupRegion } from '../../src/machine/environment/seal.ts';
import { someOf } from '../cases.ts';
import { compileCommand } from '../compiled-command.ts';

async function probe(timeZone: string, locale: string, region?: GroupRegion): Promise<string[]> {
  const script = await compileCommand('test/machine/print-region-probes.ts');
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
    { timeZone: 'America/Los_Angeles', locale: 'tr-TR', region: { timeZone: 'Europe/Berlin', locale: 'de-DE' } },
    { timeZone: 'Europe/Berlin', locale: 'de-DE', region: { timeZone: 'America/Los_Angeles', locale: 'en-US' } },
    { timeZone: 'Europe/Berlin', locale: 'de-DE', region: { timeZone: 'Pacific/Apia', locale: 'sv-SE' } },
    { timeZone: 'UTC', locale: 'en-US', region: { timeZone: 'Asia/Calcutta', locale: 'hi-IN' } },
    { timeZone: 'America/St_Johns', locale: 'fr-CA', region: { timeZone: 'Australia/Lord_Howe', locale: 'en-AU' } },
    { timeZone: 'Asia/Tokyo', locale: 'ja-JP', region: { timeZone: 'America/Sao_Paulo', locale: 'pt-BR' } },
    { timeZone: 'Asia/Tokyo', locale: 'ar-EG', region: { timeZone: 'Europe/Dublin', locale: 'en-IE' } },
  ]),
)('a host in $timeZone with $locale behaves like one in $region.timeZone', async ({ timeZone, locale, region }) => {
  const expected = await probe(region.timeZone, region.locale);
  expect(differences(await probe(timeZone, locale), expected).length).toBeGreaterThan(1000);
  expect(differences(await probe(timeZone, locale, region), expected).slice(0, 20)).toEqual([]);
});
