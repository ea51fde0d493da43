/** What a leader lets into the log of a group with releases. */
import { expect, test } from 'vitest';
import { founding } from '../../../src/machine/apply/access-control-start.ts';
import { encodePayload } from '../../../src/machine/log/log-command.ts';
import { World } from '../../member/world.ts';
import { type ListMachine, plain, release } from './lists.ts';

/** Returns a sole voter with one command, and the index before that command. */
function leaderOf(machine: ListMachine) {
  const world = new World(machine, ['a']);
  const member = world.member(world.elect());
  const before = member.appliedIndex;
  const proposal = world.propose('a', 'x');
  world.clock.until(() => proposal.outcome !== null, 'the outcome');
  return { member, before };
}

test.each([
  ['refuses it from a proposer that lacks a command', release('b', 1002), 1002, false, 'busy'],
  ['refuses it for a later version than the group runs', release('b', 1002), 1003, true, 'busy'],
  ['accepts it otherwise', release('b', 1002), 1002, true, null],
  ['accepts it as before without releases', plain('0'), 1, false, null],
])('C25 at the start of access control, a leader %s', (_, machine, version, isCaughtUp, refusal) => {
  const { member, before } = leaderOf(machine);
  const payloads = [encodePayload({ kind: 'access-control', version, body: new Uint8Array(0) })];
  const checkedAt = isCaughtUp ? member.appliedIndex : before;
  const batch = { session: founding, sequence: 1, known: 0, payloads, checkedAt };
  expect(member.components.forwarding.appender.append(batch, member.id, member.id)).toBe(refusal);
});
