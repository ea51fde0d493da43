/** C1 C3: the outcome of commands whose session has expired. */
import { describe, expect, test } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { SessionLookup } from '../../../src/machine/replicated-machine.ts';
import { defaultSessionLimits } from '../../../src/machine/apply/sessions.ts';
import { defaultProposalLimits } from '../../../src/member/member-options.ts';
import type { ProposalOutcome } from '../../../src/member/commands/proposal.ts';
import { Proposals } from '../../../src/member/commands/proposals.ts';
import { World } from '../world.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, add: string) => ({ state: add === 'filler' ? state : [...state, add], result: state.length + 1 }),
});

const memory = (part: Partial<SessionLookup<number>>): SessionLookup<number> => ({
  lastOf: () => 0,
  outcomeOf: () => null,
  isForgotten: () => false,
  ...part,
});

const noClock = { now: () => 0, wallTime: () => 0 };

/** Creates two commands that are in flight in session `s7`, and one that is unsent. */
function threeProposals(): { proposals: Proposals<number>; outcomes: ProposalOutcome<number>[] } {
  let sessions = 6;
  const proposals = new Proposals<number>(() => `s${++sessions}` as SessionId, noClock, defaultProposalLimits);
  const outcomes: ProposalOutcome<number>[] = [];
  const settle = (outcome: ProposalOutcome<number>): void => {
    outcomes.push(outcome);
  };
  for (const byte of [1, 2]) proposals.add(Uint8Array.of(byte), 0, settle);
  proposals.openSession(0);
  const batch = proposals.nextBatch(1000);
  if (batch === null) throw new Error('there is nothing to send');
  proposals.batchSent(batch);
  proposals.add(Uint8Array.of(3), 0, settle);
  return { proposals, outcomes };
}

const shipped = (proposals: Proposals<number>): unknown => {
  const { session, sequence, payloads } = proposals.nextBatch(1000) ?? {};
  return [session, sequence, payloads?.map(([byte]) => byte)];
};

describe('an expired session', () => {
  test('has its commands resent in a new session if the member saw every entry', () => {
    const { proposals, outcomes } = threeProposals();
    const session = 's7' as SessionId;
    proposals.observe({ kind: 'effect', session, sequence: 1, verdict: { kind: 'forgotten' }, command: null }, 9);
    expect([outcomes, proposals.wantsSession]).toEqual([[], true]);
    expect(proposals.nextBatch(1000)).toBeNull();
    expect(proposals.list.map(({ payload, sequence }) => [...payload, sequence])).toEqual([
      [1, null],
      [2, null],
      [3, null],
    ]);
    proposals.openSession(9);
    expect(proposals.session).toBe('s8');
    expect(shipped(proposals)).toEqual(['s8', 1, [1, 2, 3]]);
    // Remaining log entries of the old session are ignored.
    proposals.observe({ kind: 'effect', session, sequence: 2, verdict: { kind: 'forgotten' }, command: null }, 10);
    expect(proposals.wantsSession).toBe(false);
  });

  test('lets its commands be withdrawn until they are resent, if the member saw every entry', () => {
    const { proposals, outcomes } = threeProposals();
    const [first] = proposals.list;
    const error = new RaftError('TIMEOUT', 'nobody waits any more');
    expect([first?.sequence, first?.withdraw(error)]).toEqual([1, false]);
    proposals.observe(
      { kind: 'effect', session: 's7' as SessionId, sequence: 1, verdict: { kind: 'forgotten' }, command: null },
      9,
    );
    expect([first?.sequence, first?.withdraw(error)]).toEqual([null, true]);
    expect(outcomes).toEqual([{ kind: 'failed', error }]);
    proposals.openSession(9);
    expect(shipped(proposals)).toEqual(['s8', 1, [2, 3]]);
  });

  test('fails its sent commands as unknown, without resending, if the member caught up from a snapshot', () => {
    const { proposals, outcomes } = threeProposals();
    proposals.recover(memory({ isForgotten: (session) => session === 's7' }));
    const unknown = { kind: 'failed', error: { code: 'SESSION_FORGOTTEN', outcome: 'unknown' } };
    expect(outcomes).toMatchObject([unknown, unknown]);
    proposals.openSession(9);
    expect(shipped(proposals)).toEqual(['s8', 1, [3]]);
  });

  test('is distinguished from a session that the group has not seen yet, whose commands are resent', () => {
    const { proposals, outcomes } = threeProposals();
    proposals.recover(memory({}));
    proposals.inFlight.rewind();
    expect(outcomes).toEqual([]);
    expect(shipped(proposals)).toEqual(['s7', 1, [1, 2, 3]]);
  });
});

test('an applied command is not repeated when its session expires before the proposer learns the outcome', () => {
  const group = new World(list, ['a', 'b', 'c'], {
    snapshots: { entries: 2000, bytes: 1e9 },
    raft: { electionTicks: 20, trailingEntries: 3 },
  });
  const leader = group.elect();
  const [away = ''] = group.followers();
  group.clock.until(() => group.member(away).status().applied > 0, 'a follower that is up to date');
  const proposal = group.propose(away, 'once');
  group.clock.settle();
  group.isolate(away);
  group.clock.until(() => group.member(leader).state.length === 1, 'its effect');

  const { silentEntries, silentMs } = defaultSessionLimits;
  group.clock.sleep(silentMs + 1000);
  for (let done = 0; done <= silentEntries + 3000; done += 1000) {
    const fillers = Array.from({ length: 1000 }, () => group.propose(leader, 'filler'));
    group.clock.until(() => fillers.every(({ outcome }) => outcome?.kind === 'applied'), 'the log to grow');
  }
  group.clock.until(
    () => (group.process(leader).disk.state?.start.index ?? 0) > silentEntries + 10,
    'a log that begins later',
  );
  expect(proposal.outcome).toBeNull();
  const late = group.propose(away, 'late');
  group.heal();
  group.clock.until(() => proposal.outcome !== null && late.outcome !== null, 'outcomes');
  expect(proposal.outcome).toMatchObject({ error: { code: 'SESSION_FORGOTTEN', outcome: 'unknown' } });
  group.clock.pass(5000);
  for (const { member } of group.processes.values())
    expect(member.state.filter((item) => item === 'once')).toEqual(['once']);
});
