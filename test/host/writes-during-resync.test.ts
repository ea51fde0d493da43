/** I4: a command is acknowledged only after a stale store has been replaced, so that a later loss can be reported. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { CloneDetection } from '../../src/features/recovery/clone-detection.ts';
import { ReplicaSwitch } from '../../src/host/replica-switch.ts';
import { Proposals } from '../../src/member/proposals.ts';
import { storeOf } from '../../src/storage/database.ts';
import { TestBrowser } from './browser.ts';
import { list, type List, signalingUrl, Tabs } from './tabs.ts';

const options = { autopilot: false };

/** Creates a group of a voter and a closed browser. The replacement of a stale store waits for `proceed`. */
async function withSlowReplacement() {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const voter = await tabs.opened(tabs.open(5).create(list, signalingUrl, options));
  const open = (tab: number): Promise<List> => tabs.outcome(browser.open(tab).join(list, voter.invite, options));
  const first = await open(0);
  await tabs.outcome(first.propose('old'));
  first.close();

  let proceed = (): void => undefined;
  const delay = new Promise<void>((resolve) => (proceed = resolve));
  const replace = vi.spyOn(CloneDetection.prototype, 'replaceStaleStore');
  replace.mockImplementationOnce(async function (this: CloneDetection, member) {
    await delay;
    await this.replaceStaleStore(member);
  });
  onTestFinished(() => void vi.restoreAllMocks());

  /** Checks that `proposal` is acknowledged, but only after the store has been replaced. */
  const expectDeferred = async (proposal: Promise<number>): Promise<void> => {
    let isAcknowledged = false;
    void proposal.then(() => (isAcknowledged = true));
    await tabs.until(() => replace.mock.calls.length > 0, 'the resynchronization');
    const end = tabs.clock.now() + 2000;
    await tabs.until(() => tabs.clock.now() >= end, 'the time for a commit', 25);
    expect(isAcknowledged).toBe(false);
    proceed();
    expect(await tabs.outcome(proposal)).toBe(2);
    const record = (await browser.database.group(voter.id)) ?? expect.fail();
    expect(record.isCopy).toBe(false);
    expect(storeOf(record)).not.toBe(voter.id);
    await tabs.outcome(voter.read());
    expect(voter.state).toEqual(['old', 'new']);
  };
  const markStale = () => browser.database.updateGroup(voter.id, { isCopy: true });
  return { tabs, open, markStale, expectDeferred };
}

test.each(['primary', 'secondary'])('I4 a command of a %s tab waits until a stale store is replaced', async (role) => {
  const { open, markStale, expectDeferred } = await withSlowReplacement();
  await markStale();
  const primary = await open(1);
  const writer = role === 'primary' ? primary : await open(2);
  await expectDeferred(writer.propose('new'));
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
  await expectDeferred(group.propose('new'));
});
