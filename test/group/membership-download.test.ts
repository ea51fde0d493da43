/** A page downloads the code for membership requests at its first request. Each call still ends with a true outcome. */
import { expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { featuresWith } from '../../src/features/feature-set.ts';
import { optionalCode } from '../../src/features/index.ts';
import type { LoadMembership } from '../../src/group/members.ts';
import type { HostId } from '../../src/ids.ts';
import { requestChange } from '../../src/member/membership-requests.ts';
import { TestBrowser } from '../host/browser.ts';
import { list, Tabs } from '../host/tabs.ts';

async function openWith(membership: LoadMembership) {
  const tabs = new Tabs();
  const host = new TestBrowser(tabs, 0).open(0, { features: featuresWith({ ...optionalCode, membership }) });
  const group = await tabs.opened(host.create(list, null));
  await tabs.until(() => group.status().phase === 'running', 'the group to run');
  // Lifting a ban that does not exist changes only the version.
  const change = (signal?: AbortSignal) => group.members.unban('A'.repeat(22) as HostId, { signal });
  return { tabs, group, change };
}

test('a request that is aborted during the download is never sent', async () => {
  let finish = (): void => undefined;
  const download = new Promise<typeof requestChange>((resolve) => (finish = () => resolve(requestChange)));
  const { tabs, group, change } = await openWith(() => download);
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
  const downloads = [() => Promise.reject(failure), () => Promise.resolve(requestChange)];
  const { tabs, group, change } = await openWith(() => downloads.shift()?.() ?? requestChange);
  const { version } = group.members;
  await expect(change()).rejects.toBe(failure);
  await tabs.opened(change());
  expect(group.members.version).toBeGreaterThan(version);
});
