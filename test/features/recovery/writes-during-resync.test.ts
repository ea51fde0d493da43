/** I4: a command is acknowledged only after a stale store has been replaced, so that a later loss can be reported. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { CloneDetection } from '../../../src/features/recovery/clone-detection.ts';
import type { Host } from '../../../src/host/host.ts';
import { ReplicaSwitch } from '../../../src/host/replica-switch.ts';
import { Proposals } from '../../../src/member/commands/proposals.ts';
import { storeOf } from '../../../src/storage/database.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const options = { autopilot: false };

/** Creates a group of a voter and a closed browser. The replacement of a stale store waits for `proceed`. */
async function withSlowReplacement() {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const voter = await tabs.opened(tabs.open(5).create(list, signalingUrl, options));
  const hosts: Host[] = [];
  const open = (tab: number): Promise<List> =>
    tabs.outcome((hosts[tab] = browser.open(tab)).join(list, voter.invite, options));
  const replicasOf = (tab: number) => hosts[tab]?.internals().groups.get(voter.id)?.replicas ?? expect.fail();
  const first = await open(0);
  await tabs.outcome(first.propose('old'));
  first.close();

  const { promise: delay, resolve: proceed } = Promise.withResolvers<void>();
  const replace = vi.spyOn(CloneDetection.prototype, 'replaceStaleStore');
  replace.mockImplementationOnce(async function (this: CloneDetection, member) {
    await delay;
    await this.replaceStaleStore(member);
  });
  onTestFinished(() => void vi.restoreAllMocks());

  /** Checks that a command of `writer` is acknowledged, but only after the store has been replaced. */
  const expectDeferred = async (writer: List): Promise<void> => {
    const proposal = writer.propose('new');
    let isAcknowledged = false;
    void proposal.then(() => (isAcknowledged = true));
    await tabs.until(() => replace.mock.calls.length > 0, 'the resynchronization');
    const end = tabs.clock.now() + 2000;
    await tabs.until(() => tabs.clock.now() >= end, 'the time for a commit', 25);
    expect(isAcknowledged).toBe(false);
    expect(writer.status().cause).toEqual({ kind: 'stale-data' });
    proceed();
    expect(await tabs.outcome(proposal)).toBe(2);
    const record = (await browser.database.group(voter.id)) ?? expect.fail();
    expect(record.isCopy).toBe(false);
    expect(storeOf(record)).not.toBe(voter.id);
    await tabs.outcome(voter.read());
    expect(voter.state).toEqual(['old', 'new']);
  };
  const markStale = () => browser.database.updateGroup(voter.id, { isCopy: true });
  const syncFromVoter = (tab: number): void => replicasOf(tab).networked.member.fetchFrom(voter.memberId);
  return { tabs, voter, open, markStale, expectDeferred, replicasOf, syncFromVoter };
}

test.each(['primary', 'secondary'])('I4 a command of a %s tab waits until a stale store is replaced', async (role) => {
  const { open, markStale, expectDeferred } = await withSlowReplacement();
  await markStale();
  const primary = await open(1);
  const writer = role === 'primary' ? primary : await open(2);
  await expectDeferred(writer);
});

test('I4 a command that is in flight when the store is abandoned waits until the store is replaced', async () => {
  const { tabs, open, expectDeferred } = await withSlowReplacement();
  const start = vi.spyOn(ReplicaSwitch.prototype, 'checkOpen');
  const group = await open(1);
  const replicas = start.mock.contexts.find((each) => each instanceof ReplicaSwitch) ?? expect.fail();
  await tabs.outcome(group.read());
  const sent = vi.spyOn(Proposals.prototype, 'batchSent');
  sent.mockImplementationOnce(function (this: Proposals<unknown>, batch) {
    this.batchSent(batch);
    // The member receives nothing more, so only a successor can learn the outcome.
    vi.spyOn(replicas.networked, 'receive').mockReturnValue();
    tabs.clock.defer(() => void replicas.abandonStore(replicas.networked));
  });
  await expectDeferred(group);
});

test('I4 a command of a secondary tab that syncs from another browser waits for the replacement', async () => {
  const { open, markStale, expectDeferred, syncFromVoter } = await withSlowReplacement();
  await markStale();
  await open(1);
  const secondary = await open(2);
  syncFromVoter(2);
  await expectDeferred(secondary);
});

test('I4 a relayed command that is in flight when the store is abandoned waits for the replacement', async () => {
  const { tabs, open, expectDeferred, replicasOf } = await withSlowReplacement();
  await open(1);
  const secondary = await open(2);
  await tabs.outcome(secondary.read());
  const primary = replicasOf(1);
  const { networked } = primary;
  const receive = networked.receive.bind(networked);
  let hasRelayed = false;
  vi.spyOn(networked, 'receive').mockImplementation((message) => {
    // After relaying the command, the member receives nothing more, so its store does not record the command.
    if (hasRelayed) return;
    receive(message);
    hasRelayed = message.kind === 'Propose' && message.payloads.length > 0;
    if (hasRelayed) tabs.clock.defer(() => void primary.abandonStore(networked));
  });
  await expectDeferred(secondary);
});

test('I4 a secondary tab that waits for the replacement takes over if the primary tab closes', async () => {
  const { tabs, voter, open, markStale, expectDeferred } = await withSlowReplacement();
  await markStale();
  tabs.delayMs = 400;
  const primary = await open(1);
  const secondary = await open(2);
  primary.close();
  tabs.delayMs = 1;
  await expectDeferred(secondary);
  await tabs.until(() => voter.members.list.some(({ id }) => id === secondary.memberId), 'the new member to join');
});
