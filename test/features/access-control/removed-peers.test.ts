/** Which kinds of messages a removed browser still receives (P16). */
import { expect, test } from 'vitest';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { encodeOperation, type Operation } from '../../../src/features/access-control/table/operations.ts';
import { RoleLinkPolicy } from '../../../src/features/access-control/member/role-link-policy.ts';
import { encodeLogCommand, encodePayload, sessionId } from '../../../src/machine/log/log-command.ts';
import { forRemovedPeer } from '../../../src/features/access-control/member/removed-peers.ts';
import type { GroupMessage } from '../../../src/transport/messages.ts';

test.each<[GroupMessage['kind'], toVoter: boolean, toOther: boolean]>([
  ['InstallSnapshot', true, false],
  ['CommittedSnapshot', false, false],
  ['SnapshotCopy', false, false],
  ['Propose', false, false],
  ['Presence', false, false],
  ['PresenceRoute', false, false],
  ['RelayedPresence', false, false],
  ['Rooms', false, false],
  ['RequestVote', true, true],
])('%s is sent to a removed voter: %s; to another removed browser: %s', (kind, toVoter, toOther) => {
  const message = { kind } as GroupMessage;
  const isSent = (isVoter: boolean): boolean => forRemovedPeer(message, { removedAt: 5, isVoter }) !== null;
  expect([isSent(true), isSent(false)]).toEqual([toVoter, toOther]);
});

const receiver = 'B'.repeat(21) + 'A';

test.each([
  [{ kind: 'remove', user: receiver }, 1],
  [{ kind: 'remove-device', device: receiver }, 1],
  [{ kind: 'remove', user: 'C'.repeat(21) + 'A' }, 2],
])('P16 a member that has not applied %o yet passes on %i of 2 entries', (operation, count) => {
  const id = 'source.1' as NodeId;
  const header = { elapsedMs: 0, wallTime: 0, versionLimit: 1, proposer: id, session: sessionId(id, 0), known: 0 };
  const payloads = [
    encodePayload({ kind: 'access-control', version: 1, body: encodeOperation(operation as Operation) }),
    encodePayload({ kind: 'command', version: 1, body: new Uint8Array(1) }),
  ];
  const entries = payloads.map((payload, i): Entry => {
    const data = encodeLogCommand({ ...header, sequence: i + 1, payload });
    return { index: i + 1, term: 1, kind: 'command', data };
  });
  const table = { isEnabled: true, removedAt: () => null, authorOf: () => ({ id: receiver }) };
  const configuration = { voters: [], outgoing: [] };
  const raft = { configuration, appliedIndex: 0, entryAt: (index: number) => entries[index - 1] };
  const links = new RoleLinkPolicy(table as never, { id, raft } as never);
  const message = { kind: 'CommittedEntries', prevIndex: 0, entries };
  const sent = links.filterOutgoing(message as never, { member: `${receiver}.1` } as never);
  expect(sent).toEqual({ ...message, entries: entries.slice(0, count) });
});
