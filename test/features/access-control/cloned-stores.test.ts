/** What a browser reports when it follows the forced recovery of an access-controlled group. */
import { expect, test } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { TestBrowser } from '../../host/browser.ts';
import { Browsers, stopReasonOf, isRunning, sayings, type Sayings } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

/** Disables the autopilot, so that the voters do not change. */
const fixed = { autopilot: false } as const;

test.each([
  ['reports no conflict if the recovery has kept all of its commands', false],
  ['reports only the command that the recovery has dropped', true],
])('a returning browser %s', async (_, isDropped) => {
  const browsers = new Browsers();
  const host = await browsers.browser(0);
  const owner = await browsers.opened(host.create(sayings, signalingUrl, fixed));
  const { invite } = owner;
  const laptop = new TestBrowser(browsers, 1);
  const database = new MemoryDatabase(await makeIdentity());
  const openTab = (tab: number): Promise<Sayings> =>
    browsers.outcome(laptop.openOn(database, tab).join(sayings, invite, fixed));
  const editor = await openTab(0);
  await browsers.until(() => isRunning(editor), 'the editor to be admitted');
  await browsers.outcome(editor.propose('kept'));
  await browsers.outcome(owner.members.promote(editor.memberId));
  await browsers.outcome(owner.members.transferLeadership(editor.memberId));
  await browsers.outcome(owner.members.demote(owner.memberId));
  await browsers.outcome(owner.barrier());
  owner.close();
  if (isDropped) await browsers.outcome(editor.propose('dropped'));
  editor.close();
  await browsers.outcome((await browsers.outcome(host.join(sayings, invite, fixed))).recover({ acceptDataLoss: true }));
  const recovered = await browsers.outcome(host.join(sayings, invite, fixed));
  await browsers.outcome(recovered.propose('after'));

  const outdated = await openTab(1);
  await browsers.until(() => stopReasonOf(outdated)?.code === 'RECOVERED', 'the editor to hear of the recovery');
  const returned = await openTab(2);
  const reported: unknown[] = [];
  returned.on('conflict', ({ cause }) => reported.push(cause));
  await browsers.outcome(returned.propose('back'));
  await browsers.until(() => returned.status().member.members.some(({ isSelf }) => isSelf), 'a new member');
  expect(returned.state.map(({ text }) => text)).toEqual(['kept', 'after', 'back']);
  expect(reported).toEqual(isDropped ? [[expect.objectContaining({ command: 'dropped' })]] : []);
  expect(returned.status().conflicts).toHaveLength(isDropped ? 1 : 0);
});
