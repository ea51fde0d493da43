/** The permission to change the membership, at the leader and at a member that relays a request to it. */
import { expect, test } from 'vitest';
import { MembershipService } from '../../../src/member/membership/membership-service.ts';
import type { GroupMessage, MembershipRequest } from '../../../src/transport/messages.ts';
import type { Transport } from '../../../src/transport/transport.ts';
import { ledBy, node } from '../../core/cluster.ts';

/** Sends a request of `c`, which pulls from `b` while `a` leads. Returns the messages that the receiver sends. */
function send(request: MembershipRequest, receiver: string, owners: readonly string[]): GroupMessage[] {
  const cluster = ledBy('a');
  cluster.cut('a', 'c');
  cluster.tick(30);
  cluster.member('c').raft.fetchFrom(node('b'));
  cluster.settle();
  const { id, raft } = cluster.member(receiver);
  const sent: GroupMessage[] = [];
  const transport: Transport = { send: (_, message) => sent.push(message) > 0 };
  const policy = { mayManage: (one: string) => owners.includes(one) };
  const service = new MembershipService(id, raft, transport, policy, { propose: raft.proposeMembership.bind(raft) });
  const expected = raft.configuration.version;
  service.receive({ kind: 'ChangeRequest', from: node('c'), to: id, number: 7, request, expected });
  return sent;
}

const relayed = [{ kind: 'ChangeRequest', from: 'b', to: 'a' }];
const refused = [{ kind: 'ChangeRefused', to: 'c', number: 7, reason: 'no-owner' }];

test.each<MembershipRequest>([
  { kind: 'promote', id: node('c') },
  { kind: 'demote', id: node('a') },
  { kind: 'remove', id: node('a') },
  { kind: 'ban', prefix: 'a' },
  { kind: 'unban', prefix: 'd' },
])("$kind needs the requester's own permission, at the leader and at a relay", (request) => {
  expect(send(request, 'a', ['a', 'b'])).toMatchObject(refused);
  expect(send(request, 'b', ['a', 'b'])).toMatchObject(refused);
  expect(send(request, 'b', ['b', 'c'])).toMatchObject(relayed);
});

test('a leadership transfer is relayed without that permission', () => {
  expect(send({ kind: 'transfer', id: node('b') }, 'b', [])).toMatchObject(relayed);
});
