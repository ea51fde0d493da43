/**
 * Checks L12 on links with a long delay: a follower's second tab, and a member that reaches the leader only through
 * that follower, read and write as the follower does. Neither of them learns the round-trip time from the leader.
 */
import { isVoter } from '../../../src/core/configuration.ts';
import { RaftError } from '../../../src/errors.ts';
import type { AnyGroup, AnyProcess } from '../faults/fault-context.ts';
import { untilExceptBacklog } from './backlog.ts';
import { type LivenessGroup, members } from './liveness.ts';

/** The one-way delays, in configured election timeouts. They rise in steps, so that the leader can adapt (E21). */
const delaySteps = [0.125, 0.25, 0.5, 1];
/** The deadline of each phase, in election timeouts. */
const withinTimeouts = 40;

/** @param commandOf returns a command of about that many bytes that does not affect the clients' history */
export function checkSlowRelays(healed: LivenessGroup, commandOf: (bytes: number) => unknown): void {
  const { group, plan } = healed;
  const { leader, network } = group;
  const { configuration } = group.watcher.invariants;
  // With access control, a follower may lack the right to write or to relay.
  if (network.slowLinks === null || leader === null || configuration === null || group.hasPeople) return;
  const followers = members(healed).filter(({ id }) => id !== leader.id && !configuration.readers.includes(id));
  const relay = followers.find(({ id }) => isVoter(configuration, id)) ?? followers[0];
  if (relay === undefined) return;
  network.slowLinks.isLimited = false;
  const tab = openTab(group, relay);
  const callers = [relay, tab];
  const far = followers.find((follower) => follower !== relay);
  // Without these options, a voter that is cut off from the leader deposes it.
  if (far !== undefined && group.limits.raft.preVote && group.limits.raft.checkQuorum) {
    disconnect(group, far.name, leader.name);
    callers.push(far);
  }
  const hasCaughtUp = (): boolean => (tab.raft?.appliedIndex ?? 0) >= group.watcher.invariants.committed;
  if (!untilExceptBacklog(group, hasCaughtUp, withinTimeouts * group.electionMs, undefined, [tab])) {
    group.fail('L12', `${tab.name} does not catch up`);
  }
  // Only a leader or a pre-vote measures the round trip (E21). Without Pre-Vote, a lost leader is replaced only if a
  // round trip fits in the configured timeout.
  const steps = group.limits.raft.preVote ? 2 + (plan.seed % 3) : 2;
  for (const step of delaySteps.slice(0, steps)) {
    const delayMs = Math.ceil(step * group.limits.raft.electionTicks * group.tickMs);
    group.watcher.note(`the links between browsers take ${delayMs} ms`);
    for (const path of network.paths) {
      if (path.from !== tab && path.to !== tab) path.minDelay = path.maxDelay = delayMs;
    }
    group.pass(3 * group.electionMs);
  }
  checkCalls(group, callers, commandOf);
}

/** Starts a replica outside the configuration, whose only link is the one to `primary`. */
function openTab(group: AnyGroup, primary: AnyProcess): AnyProcess {
  const tab = group.addProcess(`${primary.name}.tab`);
  for (const { name } of group.processes) {
    if (name !== primary.name && name !== tab.name) disconnect(group, name, tab.name);
  }
  tab.start();
  return tab;
}

function disconnect({ network }: AnyGroup, one: string, other: string): void {
  network.cut(one, other);
  network.cut(other, one);
  network.reopen(one, other);
}

function checkCalls(group: AnyGroup, callers: readonly AnyProcess[], commandOf: (bytes: number) => unknown): void {
  const pending = new Set<string>();
  for (const caller of callers) {
    const read = `the read of ${caller.name}`;
    const write = `the command of ${caller.name}`;
    pending.add(read).add(write);
    caller.run(() => {
      caller.member?.read(({ kind }) => kind === 'ready' && pending.delete(read));
      try {
        // Any outcome counts, because the plan's session limits may expire the command.
        caller.member?.propose(commandOf(1), () => pending.delete(write));
      } catch (error) {
        // The member's limits may be too low for another pending command.
        if (!(error instanceof RaftError) || error.code !== 'BUSY') throw error;
        pending.delete(write);
      }
    });
  }
  if (group.until(() => pending.size === 0, withinTimeouts * group.electionMs)) return;
  group.fail('L12', `not complete after ${withinTimeouts} election timeouts: ${[...pending].join(', ')}`);
}
