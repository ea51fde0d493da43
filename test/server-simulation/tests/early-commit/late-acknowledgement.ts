/** A page has its result from an offer, and acts on it while the server still waits for its acknowledgement. */
import assert from 'node:assert/strict';
import type { Backend } from '../../../../src/server/backend/backend.ts';
import type { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { type Counter, type CounterPage, EvenGroup, kindOf, roundTripMs } from './even-group.ts';

/** Below the election timeout, after which the server would commit alone. */
const delayMs = 400;

/** Runs a call of a page. What the voter and that page send after its proposal is `delayMs` late. */
async function withLateAcknowledgement(
  { scheduler, pages }: EvenGroup,
  page: CounterPage,
  call: (group: Counter) => Promise<unknown>,
): Promise<void> {
  scheduler.director.after(0.75 * roundTripMs, () => {
    for (const { device } of pages) device.computer.offlineUntil = scheduler.now + delayMs;
  });
  await page.tab.run(() => call(page.group));
}

async function proposeAheadOfServer(world: EvenGroup, page: CounterPage): Promise<void> {
  await withLateAcknowledgement(world, page, (group) => group.propose(null));
  const { commit } = world.server.groups[0]?.status().member ?? assert.fail('the group is not loaded');
  assert(commit < page.group.status().member.applied, 'the server has committed the entry before the page');
}

const openIn = (backend: Backend, { machine }: EvenGroup): Promise<Counter> => backend.open({ name: '', machine });

export interface BackendCall {
  readonly proposer: 'voter' | 'learner';
  readonly hasAccessControl: boolean;
  readonly call: 'first open' | 'open' | 'read' | 'barrier' | 'propose';
}

/** Returns the count that a request handler finds after a page's first command has its result. */
export async function callBackend(scheduler: Scheduler, { proposer, call, ...setup }: BackendCall): Promise<number> {
  const world = new EvenGroup(scheduler, { ...setup, hasServer: true });
  const invite = await world.request(async (backend) => {
    await using group = await openIn(backend, world);
    return group.invite;
  });
  await world.open({ earlyCommit: true, invite });
  await world.open({ earlyCommit: true, invite });
  const page = world.pages.find((each) => kindOf(each) === proposer) ?? assert.fail(`no page is a ${proposer}`);
  const held = call === 'first open' ? null : await world.request((backend) => openIn(backend, world));
  await proposeAheadOfServer(world, page);
  return world.request(async (backend) => {
    if (held === null || call === 'open') return (await openIn(backend, world)).state;
    if (call === 'read') return (await held.read((count) => count)).value;
    if (call === 'propose') return (await held.propose(null)) - 1;
    await held.barrier();
    return held.state;
  });
}

export interface Removal {
  readonly nextProposer: 'owner' | 'backend';
  readonly kind: 'voter' | 'learner';
}

/** Returns whether a user is sent a command that was proposed after the result of that user's removal. */
export async function writeAfterRemoval(scheduler: Scheduler, { nextProposer, kind }: Removal): Promise<boolean> {
  const world = new EvenGroup(scheduler, { hasServer: true, hasAccessControl: true });
  const backend = await world.request((each) => openIn(each, world));
  const invite = await world.request(() => backend.invites.create({ role: 'owner' }));
  const voter = kind === 'voter' ? await world.open({ invite: backend.invite }) : null;
  const owner = await world.open({ earlyCommit: true, invite });
  const removed = voter ?? (await world.open({ invite: backend.invite }));
  assert.equal(kindOf(removed), kind);
  const user = removed.group.me?.id ?? assert.fail();
  const { raft } = removed.group.control.replica().member.components;
  await withLateAcknowledgement(world, owner, (group) => group.users.remove(user));
  const proposed = await (nextProposer === 'owner'
    ? owner.tab.run(() => Promise.resolve({ call: owner.group.propose(null) }))
    : world.request(() => Promise.resolve({ call: backend.propose(null) })));
  await proposed.call;
  await scheduler.sleep(5000);
  assert.equal(removed.group.status().stopped?.code, 'REMOVED');
  return raft.lastIndex >= (proposed.call.index ?? assert.fail());
}

/** Retires the server, and returns the count that the voting page reads without the server and the proposer. */
export async function shutDown(scheduler: Scheduler): Promise<number> {
  const world = new EvenGroup(scheduler, { hasServer: true, keepsVote: false });
  const voter = await world.open({ earlyCommit: true });
  const learner = await world.open({ earlyCommit: true });
  voter.device.computer.offlineUntil = scheduler.now + delayMs;
  await proposeAheadOfServer(world, learner);
  learner.tab.process.exit();
  world.server.run?.terminate();
  assert(await scheduler.until(() => world.server.run?.process.isAlive === false, 20_000));
  return (await voter.tab.run(() => voter.group.read((count) => count))).value;
}
