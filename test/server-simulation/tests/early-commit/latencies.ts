/** Measures how long commands take in an `EvenGroup`, in milliseconds of virtual time. */
import assert from 'node:assert/strict';
import type { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { type CounterPage, EvenGroup, type GroupSetup, kindOf, type PageSetup, roundTripMs } from './even-group.ts';

export interface CommandTimes {
  /** `leader`, `voter` or `learner`. */
  readonly kind: string;
  readonly earlyCommit: boolean;
  readonly result: number;
  /** For each page, when its state had the command. */
  readonly seen: readonly number[];
  /** The number of pages whose `read`, started at the time of the result, has lacked the command. */
  readonly staleReads: number;
}

async function timeCommand(world: EvenGroup, page: CounterPage): Promise<Omit<CommandTimes, 'earlyCommit'>> {
  const { scheduler, pages } = world;
  // The first command of a page also opens its session.
  await world.propose(page);
  // Its receipt and its checkpoint are written meanwhile, so that the next command finds the disk idle.
  await scheduler.sleep(4013);
  const before = page.group.state;
  const startedAt = scheduler.now;
  const seenBy = ({ group }: CounterPage): Promise<number> =>
    new Promise((resolve) => group.subscribe((count) => count > before && resolve(scheduler.now - startedAt)));
  const seen = pages.map(seenBy);
  const result = await world.propose(page);
  const reads = await Promise.all(pages.map(({ tab, group }) => tab.run(() => group.read((count) => count))));
  const staleReads = reads.filter(({ value }) => value === before).length;
  return { kind: kindOf(page), result, seen: await Promise.all(seen), staleReads };
}

/**
 * Lets each page propose in turn.
 * @param options for each page, in the order of arrival: false turns `earlyCommit` off
 */
export async function timeCommands(
  scheduler: Scheduler,
  { options, ...setup }: GroupSetup & { readonly options: readonly boolean[] },
): Promise<readonly CommandTimes[]> {
  const world = new EvenGroup(scheduler, setup);
  for (const earlyCommit of options) await world.open(earlyCommit ? {} : { earlyCommit });
  const times: CommandTimes[] = [];
  for (const [i, page] of world.pages.entries()) {
    times.push({ ...(await timeCommand(world, page)), earlyCommit: options[i] === true });
  }
  return times;
}

export interface FrozenVoter {
  readonly hasAccessControl?: boolean;
  /** The page that proposes. */
  readonly proposer: PageSetup;
  /** A third page, which has `earlyCommit`. */
  readonly bystander?: 'editor' | 'guest' | 'page in memory' | 'reader';
}

/** Freezes the page that votes beside a server, and returns how long another page then waits for a result. */
export async function timeBesideFrozenVoter(
  scheduler: Scheduler,
  { proposer, bystander, ...setup }: FrozenVoter,
): Promise<number> {
  const world = new EvenGroup(scheduler, { ...setup, hasServer: true });
  const voter = await world.open({ earlyCommit: true });
  const learner = await world.open(proposer);
  if (bystander !== undefined) {
    const invite = bystander === 'reader' ? voter.group.readOnlyInvite : voter.group.invite;
    const isInMemory = bystander === 'page in memory';
    await world.open({ earlyCommit: true, guest: bystander === 'guest', isInMemory, invite });
  }
  await world.propose(learner);
  await scheduler.sleep(270);
  assert.deepEqual([voter, learner].map(kindOf), ['voter', 'learner']);
  voter.tab.process.suspend();
  return world.propose(learner);
}

/**
 * Changes the role of a learner with `earlyCommit`, and freezes the voter. Another page's command reaches the server
 * just after it has applied that role, and before the configuration has it. Returns when that learner sees the command.
 */
export async function timeAfterRoleChange(scheduler: Scheduler, role: 'owner' | 'reader'): Promise<number> {
  const world = new EvenGroup(scheduler, { hasServer: true, hasAccessControl: true });
  const voter = await world.open({});
  const proposer = await world.open({ earlyCommit: false });
  const { group } = await world.open({ earlyCommit: true });
  void voter.tab.run(() => voter.group.users.setRole(group.me?.id ?? assert.fail(), role));
  await scheduler.sleep(roundTripMs + 1);
  voter.tab.process.suspend();
  const startedAt = scheduler.now;
  void world.propose(proposer);
  await new Promise<void>((resolve) => group.subscribe((count) => count > 0 && resolve()));
  assert.equal(group.me?.role, role);
  return scheduler.now - startedAt;
}
