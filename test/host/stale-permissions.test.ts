/** What a member withholds while it is halted, or passes on entries that it has not applied. */
import { expect, test } from 'vitest';
import type { Configuration, Entry, NodeId } from '../../src/core/types.ts';
import { isWithheld, type SendingMember } from '../../src/host/stale-permissions.ts';
import { encodePayload } from '../../src/machine/log/log-command.ts';
import type { GroupMessage } from '../../src/transport/messages.ts';
import { callEntry } from '../machine/log.ts';
import { hostId } from './tabs.ts';

const idOf = (host: number, replica = 'a') => `${hostId(host)}.${replica.repeat(11)}` as NodeId;
const recipients = { ownTab: idOf(0, 'b'), membersTab: idOf(1, 'b'), stranger: idOf(2) };
const configuration = { voters: [idOf(1)], outgoing: [], learners: [], readers: [] } as object as Configuration;

const empty: Entry = { index: 1, term: 1, kind: 'empty', data: new Uint8Array() };
const change: Entry = { ...empty, kind: 'configuration' };
const payload = encodePayload({ kind: 'access-control', version: 1, body: new Uint8Array(1) });
const startOfRoles = callEntry(payload, { index: 1 });

/** Returns who gets a message from a member whose only entry, or snapshot, is not applied yet. */
function receivers(kind: GroupMessage['kind'], isCaretaker: boolean, hasRoles: boolean, entry?: Entry): string[] {
  const raft = { isCaretaker, configuration, appliedIndex: 0, commit: 1, entryAt: () => entry };
  const member: SendingMember = { id: idOf(0), raft, machine: { mayHaveAccessControl: hasRoles } };
  const message = { kind, entries: [empty], snapshot: { index: 1 } } as object as GroupMessage;
  return Object.entries(recipients).flatMap(([name, to]) => (isWithheld(member, message, to) ? [] : [name]));
}

const members = ['ownTab', 'membersTab'];
const everybody = [...members, 'stranger'];

test.each([
  'CommittedEntries',
  'CommittedSnapshot',
  'SnapshotCopy',
  'LogPart',
  'Propose',
  'Presence',
  'Rooms',
] as const)('C29 only a halted member of a group with roles withholds %s from strangers', (kind) => {
  expect(receivers(kind, true, true, empty)).toEqual(members);
  expect(receivers(kind, true, false, empty)).toEqual(everybody);
  expect(receivers(kind, false, true, empty)).toEqual(everybody);
});

test('C29 a halted member answers a candidate that it does not know', () => {
  expect(receivers('RequestVoteResponse', true, true, empty)).toEqual(everybody);
});

test('C29 a halted member applies a change of the configuration before it passes that on', () => {
  expect(receivers('CommittedEntries', true, true, change)).toEqual(['ownTab']);
});

test('C29 a stranger gets neither the start of access control nor a snapshot before the sender has applied it', () => {
  expect(receivers('CommittedEntries', false, false, startOfRoles)).toEqual(members);
  expect(receivers('CommittedSnapshot', false, false)).toEqual(members);
});

test.each(['LogPart', 'SnapshotCopy'] as const)(
  'C29 a %s waits for unapplied changes of the permissions too',
  (kind) => {
    expect(receivers(kind, false, false, startOfRoles)).toEqual(members);
    expect(receivers(kind, true, true, change)).toEqual(['ownTab']);
  },
);
