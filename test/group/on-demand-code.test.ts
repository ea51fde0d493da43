/** A page downloads the code of some methods at their first call. The calls behave as if it had been there. */
import { expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { featuresWith } from '../../src/features/feature-set.ts';
import { optionalCode } from '../../src/features/index.ts';
import type { LoadGroupCode } from '../../src/group/load-group-code.ts';
import * as code from '../../src/group/on-demand-code.ts';
import type { HostId } from '../../src/ids.ts';
import { TestBrowser } from '../host/browser.ts';
import { list, Tabs } from '../host/tabs.ts';

async function openWith(load: LoadGroupCode) {
  const tabs = new Tabs();
  const host = new TestBrowser(tabs, 0).open(0, { features: featuresWith({ ...optionalCode, group: load }) });
  const group = await tabs.opened(host.create(list, null));
  await tabs.until(() => group.status().phase === 'running', 'the group to run');
  // Lifting a ban that does not exist changes only the version.
  const change = (signal?: AbortSignal) => group.members.unban('A'.repeat(22) as HostId, { signal });
  return { tabs, group, change };
}

/** Opens a group whose download ends when the test calls `finish`. */
async function openWithSlowDownload() {
  let finish = (): void => undefined;
  const download = new Promise<typeof code>((resolve) => (finish = () => resolve(code)));
  return { ...(await openWith(() => download)), finish };
}

test('a job that is cancelled during the download never runs, and another one does', async () => {
  const { tabs, group, finish } = await openWithSlowDownload();
  const ran: string[] = [];
  group.runInOneTab(() => void ran.push('cancelled'))();
  group.runInOneTab(() => void ran.push('kept'));
  finish();
  await tabs.until(() => ran.length > 0, 'a job to run');
  expect(ran).toEqual(['kept']);
});

test('an iterator yields the commands that were committed during the download', async () => {
  const { tabs, group, finish } = await openWithSlowDownload();
  await tabs.outcome(group.propose('before'));
  const first = group.commands().next();
  await tabs.outcome(group.propose('meanwhile'));
  finish();
  expect(await tabs.outcome(first)).toMatchObject({ value: { command: 'meanwhile' } });
});

test('a membership request that is aborted during the download is never sent', async () => {
  const { tabs, group, change, finish } = await openWithSlowDownload();
  const before = group.status().member.applied;
  const controller = new AbortController();
  const [aborted, kept] = [change(controller.signal), change()];
  controller.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
  finish();
  await tabs.opened(kept);
  await tabs.opened(group.propose('last'));
  expect(group.status().member.applied).toBe(before + 2);
});

test('a failed download fails the request, and the next request downloads again', async () => {
  const failure = new RaftError('NOT_SUPPORTED', 'the download failed');
  const downloads = [() => Promise.reject(failure), () => Promise.resolve(code)];
  const { tabs, group, change } = await openWith(() => downloads.shift()?.() ?? code);
  const { version } = group.members;
  await expect(change()).rejects.toBe(failure);
  await tabs.opened(change());
  expect(group.members.version).toBeGreaterThan(version);
});
