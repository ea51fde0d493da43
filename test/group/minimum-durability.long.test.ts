/** `minDurableCopies`: a command is acknowledged only once enough disks have stored it. */
import { expect, onTestFinished, test } from 'vitest';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { list, type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { guarded } from '../server/backend/backend-machines.ts';

type ClusterOptions = Partial<Parameters<typeof openCluster<string[], string, number>>[0]>;

const forever = { timeoutMs: Infinity };
const briefly = { timeoutMs: 2000 };
const short = (available: number, required = 2) => ({ kind: 'too-few-copies', required, available });

async function cluster(members: number, options: ClusterOptions = {}) {
  const opened = await openCluster({ machine: list, members, minDurableCopies: 2, ...options });
  onTestFinished(() => opened.close());
  // The leader counts a disk once its member has sent a report.
  await opened.advance(200);
  const member = (i: number) => opened.members[i] ?? expect.fail();
  const group = (i: number): List => member(i).group;
  /** Lets virtual time pass, and returns the outcome of a call. */
  const outcome = async <Value>(call: Promise<Value>): Promise<Value | 'pending'> => {
    call.catch(() => undefined);
    await opened.advance(3000);
    return Promise.race([call, Promise.resolve('pending' as const)]);
  };
  return { opened, member, group, outcome };
}

/** Creates a group in one tab with a disk. */
async function alone(options: OpeningOptions<unknown> = { minDurableCopies: 2 }) {
  const tabs = new Tabs();
  tabs.durability = 'strict';
  const group = await tabs.outcome(tabs.open(0).create(list, signalingUrl, options));
  return { tabs, group };
}

test('D15 commands wait, unsent and with a cause, until a second disk joins', async () => {
  const { opened, group, outcome } = await cluster(1);
  expect(group(0).minDurableCopies).toBe(2);
  expect(group(0).status()).toMatchObject({ cause: short(1), quorum: { reached: true } });
  expect(group(0).status().noLeader).toMatch(/^waiting for more devices/);
  await expect(outcome(group(0).propose('lost', briefly))).rejects.toMatchObject({ outcome: 'not-done' });
  const proposed = group(0).propose('a', forever);
  expect(await outcome(proposed)).toBe('pending');
  expect(await outcome(group(0).read())).toMatchObject({ value: [] });
  expect([group(0).optimistic, group(0).pending[0]?.phase]).toEqual([['a'], 'waiting']);

  await opened.join();
  expect(await outcome(proposed)).toBe(1);
  expect([group(1).minDurableCopies, group(1).state]).toEqual([2, ['a']]);
  expect([group(0).status().cause, group(1).status().cause]).toEqual([undefined, undefined]);
});

test('D15 a committed command stays pending while the second disk is frozen, and times out as unknown', async () => {
  const { member, group, outcome } = await cluster(2);
  const frozen = await member(1).freeze();
  const proposed = group(0).propose('a', briefly);
  await expect(outcome(proposed)).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
  expect(await outcome(proposed.settled)).toBe('pending');
  expect([group(0).state, group(0).optimistic]).toEqual([['a'], ['a']]);
  expect(group(0).pending).toMatchObject([{ command: 'a', phase: 'sent' }]);
  expect(group(0).status().cause).toEqual(short(1));
  await frozen.undo();
  expect(await outcome(proposed.settled)).toBe(1);
  expect(group(0).pending).toEqual([]);
});

test('a held command ends as unknown when the group closes', async () => {
  const { member, group, outcome } = await cluster(2);
  await member(1).freeze();
  const proposed = group(0).propose('a', forever);
  expect(await outcome(proposed)).toBe('pending');
  await member(0).close();
  await expect(proposed).rejects.toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
});

test('D15 a forwarded command waits for all required disks, also under a new leader', async () => {
  const { opened, member, group, outcome } = await cluster(3, { minDurableCopies: 3 });
  const frozen = await member(2).freeze();
  const proposed = group(1).propose('a', forever);
  await opened.until('the stall', ({ cause }) => cause?.kind === 'stalled', [member(0), member(1)]);
  expect(group(1).state).toEqual(['a']);
  await member(0).close();
  await frozen.undo();
  await opened.untilLeader();
  expect(await outcome(proposed)).toBe('pending');
  expect(group(1).status().cause).toEqual(short(2, 3));
  await member(0).reopen();
  expect(await outcome(proposed)).toBe(1);
});

test('the tabs of a browser are one disk, and a closed tab leaves its commands waiting in the outbox', async () => {
  const { opened, member, group, outcome } = await cluster(2, { tabs: 2, outbox: true });
  await outcome(group(1).barrier());
  expect(group(1).status().cause).toEqual(short(1));
  await expect(outcome(group(1).propose('a', briefly))).rejects.toMatchObject({ outcome: 'unknown' });
  await member(1).close();
  await opened.advance(5000);
  const settled = group(0).restored[0]?.settled ?? expect.fail();
  expect(await outcome(settled)).toBe('pending');
  await member(1).reopen();
  await opened.join();
  expect(await outcome(settled)).toBe(1);
  expect(await outcome(group(1).propose('b'))).toBe(2);
});

test('the primary tab sends a change of the minimum that a closed tab left in its outbox', async () => {
  const { opened, member, group, outcome } = await cluster(3, { tabs: 2, outbox: true });
  await member(2).transferLeadership(member(2));
  const offline = await member(2).offline();
  await opened.until('the loss of the leader', ({ quorum }) => !quorum.reached, [member(1)]);
  expect(await outcome(group(1).setMinDurableCopies(1))).toBe('pending');
  await member(1).close();
  await offline.undo();
  await opened.until('the change', () => group(0).minDurableCopies === 1);
});

test('a held command survives the takeover by its tab', async () => {
  const { opened, member, group, outcome } = await cluster(3, { tabs: 2 });
  const frozen = await member(2).freeze();
  const proposed = group(1).propose('a', forever);
  await opened.until('the commit', () => group(1).state.length === 1);
  await member(0).close();
  expect(await outcome(proposed)).toBe('pending');
  await frozen.undo();
  await outcome(proposed);
  expect(await outcome(proposed)).toBe(1);
});

test('lowering the minimum releases the commands of a full outbox, even after a reload', async () => {
  const { member, group, outcome } = await cluster(1, { outbox: { maxCommands: 3 } });
  for (const command of ['a', 'b'])
    group(0)
      .propose(command, forever)
      .catch(() => undefined);
  await expect(outcome(group(0).propose('c'))).rejects.toMatchObject({ code: 'BUSY' });
  await member(0).reload();
  const settled = Promise.all(group(0).restored.map((command) => command.settled));
  expect(await outcome(settled)).toBe('pending');
  await outcome(group(0).setMinDurableCopies(0));
  expect(await outcome(settled)).toEqual([1, 2]);
  // The option does not undo the change.
  await member(0).reload();
  expect([group(0).minDurableCopies, group(0).status().cause]).toEqual([0, undefined]);
});

test('an owner can invite the second disk while commands wait, and an editor cannot change the minimum', async () => {
  const { opened, group, outcome } = await cluster(1, { machine: guarded });
  const proposed = group(0).propose('a', forever);
  expect(await outcome(group(0).invites.create({ role: 'editor' }))).not.toBe('pending');
  expect(await outcome(proposed)).toBe('pending');
  await opened.join();
  expect(await outcome(proposed)).toBe(1);
  await expect(outcome(group(1).setMinDurableCopies(0))).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  expect(group(1).minDurableCopies).toBe(2);
});

test('D16 the minimum is in snapshots, with and without access control', async () => {
  const settings = { snapshots: { entries: 5, bytes: 1e9 }, raft: { electionTicks: 20, trailingEntries: 0 } };
  for (const machine of [list, guarded]) {
    const { opened, member, group } = await cluster(2, { machine, settings });
    for (let i = 0; i < 12; i++) await member(0).propose('a');
    await opened.join();
    await member(0).reload();
    expect(group(2).metrics().counters.snapshotsInstalled).toBe(1);
    expect([group(0).minDurableCopies, group(2).minDurableCopies]).toEqual([2, 2]);
  }
});

test('members in memory and readers are not disks, and a learner is', async () => {
  const { tabs, group } = await alone({ minDurableCopies: 2, autopilot: false });
  const reader = await tabs.opened(tabs.open(1).join(list, group.readOnlyInvite));
  tabs.durability = 'memory';
  const inMemory = await tabs.opened(tabs.open(2).join(list, group.invite));
  await tabs.outcome(Promise.all([reader.barrier(), inMemory.barrier()]));
  await expect(tabs.outcome(inMemory.propose('no', briefly))).rejects.toMatchObject({ outcome: 'not-done' });
  expect([group.members.list.length, inMemory.status().cause]).toEqual([3, short(1)]);
  await expect(reader.setMinDurableCopies(0)).rejects.toMatchObject({ code: 'READ_ONLY' });

  tabs.durability = 'relaxed';
  await tabs.opened(tabs.open(3).join(list, group.invite));
  expect(await tabs.outcome(inMemory.propose('a'))).toBe(1);
  expect(group.members.list.filter(({ kind }) => kind === 'voter')).toHaveLength(1);
});

test('a forced recovery keeps the minimum, and the command that a second disk had', async () => {
  const { tabs, group } = await alone({ minDurableCopies: 2, autopilot: false });
  const host = tabs.open(1);
  const learner = await tabs.opened(host.join(list, group.invite));
  await tabs.outcome(group.propose('a'));
  group.close();
  await tabs.until(() => !learner.status().quorum.reached, 'the loss of the quorum');
  await tabs.outcome(learner.recover({ acceptDataLoss: true }));
  const recovered = await tabs.outcome(host.join(list, learner.invite));
  await tabs.until(() => recovered.status().cause?.kind === 'too-few-copies', 'the cause');
  expect(recovered.state).toEqual(['a']);
  await tabs.outcome(recovered.setMinDurableCopies(1));
  expect(await tabs.outcome(recovered.propose('b'))).toBe(2);
});

test('the option completes an interrupted creation, and leaves a group that has had other members alone', async () => {
  const { tabs, group } = await alone({});
  const shared = await tabs.outcome(tabs.open(1).create(list, signalingUrl));
  await tabs.outcome((await tabs.opened(tabs.open(2).join(list, shared.invite))).barrier());
  group.close();
  shared.close();
  const options = { minDurableCopies: 2 };
  expect((await tabs.outcome(tabs.open(0).join(list, group.invite, options))).minDurableCopies).toBe(2);
  expect((await tabs.outcome(tabs.open(1).join(list, shared.invite, options))).minDurableCopies).toBe(0);
});

test.each([-1, 1.5, 10, '2'])('refuses the minimum %j', async (given) => {
  const { tabs, group } = await alone({});
  const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('0 to 9') as string };
  await expect(group.setMinDurableCopies(given as number)).rejects.toMatchObject(refusal);
  await expect(tabs.open(1).create(list, null, { minDurableCopies: given as number })).rejects.toMatchObject(refusal);
});
