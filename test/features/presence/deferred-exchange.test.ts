/** A page downloads the exchange of presence values at its first use. No value is lost meanwhile. */
import { expect, test } from 'vitest';
import { featuresWith } from '../../../src/features/feature-set.ts';
import { optionalCode } from '../../../src/features/index.ts';
import * as code from '../../../src/features/presence/presence-code.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, signalingUrl, Tabs } from '../../host/tabs.ts';

/** Opens a group in two browsers. The download of the second one finishes when the test calls `finish`. */
async function openPair() {
  const tabs = new Tabs();
  const download = { requests: 0, finish: (): void => undefined };
  const loading = new Promise<typeof code>((resolve) => {
    download.finish = () => resolve(code);
  });
  const presence = (): Promise<typeof code> => {
    download.requests++;
    return loading;
  };
  const first = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  const host = new TestBrowser(tabs, 1).open(0, { features: featuresWith({ ...optionalCode, presence }) });
  const slow = await tabs.opened(host.join(list, first.invite));
  await tabs.outcome(slow.propose('joined'));
  return { tabs, download, first, slow };
}

test('the latest values of both sides arrive when the download finishes, and a name is recorded', async () => {
  const { tabs, download, first, slow } = await openPair();
  expect(download.requests).toBe(0);
  first.presence.set({ name: 'Ann' });
  await tabs.until(() => download.requests > 0, 'the download to start');
  for (const name of ['B', 'Ben']) slow.presence.set({ name });
  expect(slow.presence.self).toEqual({ name: 'Ben' });
  expect(download.requests).toBe(1);

  download.finish();
  await Promise.resolve();
  expect(slow.presence.others.map(({ value }) => value)).toEqual([{ name: 'Ann' }]);
  await tabs.until(() => first.presence.others.length > 0, 'the own value to arrive');
  expect(first.presence.others.map(({ value }) => value)).toEqual([{ name: 'Ben' }]);
  first.close();
  await tabs.until(() => slow.status().absent.length > 0, 'the first member to leave');
  expect(slow.status().absent.map(({ name }) => name)).toEqual(['Ann']);
});

test('a group that closes during the download shows no presence, and refuses new values', async () => {
  const { tabs, download, first, slow } = await openPair();
  first.presence.set('there');
  await tabs.until(() => download.requests > 0, 'the download to start');
  slow.presence.set('here');
  slow.close();
  download.finish();
  await Promise.resolve();
  expect(slow.presence.all).toEqual([]);
  expect(() => slow.presence.set('again')).toThrow(expect.objectContaining({ code: 'CLOSED' }));
});
