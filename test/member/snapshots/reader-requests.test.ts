/** A reader that a receipt has stopped asks for a snapshot, which costs the supplier far more than the request. */
import { expect, test, vi } from 'vitest';
import type { Index, NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { LearnerKind } from '../../../src/member/membership/learner-admission.ts';
import { World } from '../world.ts';

const counter = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (state: number, _: null) => ({ state: state + 1, result: null }),
});

const electionMs = 2000;
const options = {
  tickMs: 100,
  raft: { electionTicks: 20, heartbeatTicks: 2 },
  snapshots: { entries: 10_000, bytes: 1e9, isExact: true },
};

/** Starts a group whose only voter is `A.1`. The test plays the other members. */
function start(others: Readonly<Record<string, LearnerKind>>) {
  const world = new World(counter, ['A.1'], options);
  const member = world.member(world.elect());
  const { raft } = member.components;
  function write(): void {
    const proposal = world.propose('A.1', null);
    world.clock.until(() => proposal.outcome !== null, 'an outcome');
  }
  write();
  for (const [name, role] of Object.entries(others)) {
    member.admit(name as NodeId, role);
    world.clock.pass(100);
  }
  function request(name: string, after: Index): void {
    member.receive({ kind: 'CopySnapshot', from: name as NodeId, to: member.id, after, held: null });
    world.clock.pass(100);
  }
  /** Asks for a state that includes a new command, and returns whether a snapshot was taken for that. */
  function takesFor(name: string): boolean {
    write();
    const after = raft.appliedIndex - 1;
    request(name, after);
    return (raft.snapshot?.index ?? 0) > after;
  }
  return { world, request, takesFor };
}

test('C42 all readers together make a member take one snapshot in three election timeouts', () => {
  const { world, takesFor } = start({ 'R.1': 'reader', 'S.1': 'reader' });
  expect([takesFor('R.1'), takesFor('R.1'), takesFor('S.1')]).toEqual([true, false, false]);
  world.clock.pass(2.5 * electionMs);
  expect(takesFor('R.1')).toBe(false);
  world.clock.pass(0.5 * electionMs);
  expect([takesFor('S.1'), takesFor('R.1')]).toEqual([true, false]);
});

test('C42 that limit spares writers, and the other tabs of the same browser', () => {
  const { takesFor } = start({ 'R.1': 'reader', 'W.1': 'learner', 'A.2': 'reader' });
  expect(['R.1', 'W.1', 'A.2', 'R.1'].map(takesFor)).toEqual([true, true, true, false]);
});

test('C42 a reader gets an existing snapshot at any time', () => {
  const { world, request, takesFor } = start({ 'R.1': 'reader', 'S.1': 'reader' });
  expect(takesFor('R.1')).toBe(true);
  const read = vi.spyOn(world.process('A.1').storage, 'readSnapshot');
  request('S.1', 0);
  expect(read).toHaveBeenCalledOnce();
});
