/** The permissions after a recovery, if the rolled-back server has compacted the entries that changed them. */
import { expect, test } from 'vitest';
import { emptyState } from '../../../../src/core/initial-state.ts';
import { encodeOperation, type Operation } from '../../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../../src/features/access-control/table/access-table.ts';
import type { HostId, PersonId } from '../../../../src/ids.ts';
import { GroupSeal } from '../../../../src/machine/apply/group-seal.ts';
import type { SessionId } from '../../../../src/machine/log/log-command.ts';
import { mergeRights, orderForRights } from '../../../../src/server/hosting/recovery/merge-rights.ts';
import type { Replayed, ReplayedProposal } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { noSnapshot } from '../../../../src/storage/new-member.ts';

const device = 'b'.repeat(22) as HostId;
const backend = { id: device as string as PersonId, role: 'owner' };
const [ann, ben, cy] = ['ann', 'ben', 'cy'] as [PersonId, PersonId, PersonId];
const at = (index: number) => ({ index, time: 0, wallTime: 0 });
const setRole = (user: PersonId, role: string): Operation => ({ kind: 'role', user, role });
const signIn = (user: PersonId): Operation => ({
  kind: 'sign-in',
  user,
  role: 'editor',
  name: '',
  device: `${user}-laptop` as HostId,
});

/** A branch in which the backend has performed the operations, in a session of its own. */
function branchOf(term: number, operations: readonly Operation[], isCompacted: boolean): Replayed {
  const session = `${device}.${term}` as SessionId;
  const table = new AccessTable();
  table.enable({ users: [{ device, role: 'owner' }], invites: [] }, at(0));
  table.applySystem(encodeOperation({ kind: 'accounts' }), backend, at(0), 'device');
  const proposals = operations.map((operation, i): ReplayedProposal => {
    const body = encodeOperation(operation);
    table.applySystem(body, backend, at(i + 1), 'device');
    const times = { elapsedMs: 0, wallTime: 0 };
    const head = { ...times, versionLimit: 1, proposer: null, known: 0, session, sequence: i + 1, payload: body };
    return {
      index: i + 1,
      head,
      content: { kind: 'access-control', version: 1, body },
      author: backend,
      proposer: null,
      outcome: 'applied',
    };
  });
  const index = operations.length;
  const start = { ...emptyState([]).start, index, term };
  const snapshot = isCompacted ? { ...start, id: 'one', bytes: 0, checksum: 0 } : null;
  const lastOf = (id: SessionId): number => (id === session ? index : 0);
  return {
    log: { generation: [], read: noSnapshot, state: { ...emptyState([]), start, snapshot } },
    checkpoint: { generation: [], index, version: 1, table: table.encode() },
    table,
    release: null,
    machine: {
      lastOf,
      isForgotten: () => false,
      sessionProgress: [[session, index]],
      running: { dueSince: null },
      time: 0,
      sealing: new GroupSeal(),
    },
    proposals: isCompacted ? [] : proposals,
  };
}

function rolesAfterMerge(browser: Replayed): readonly unknown[] {
  const server = branchOf(2, [signIn(ann), setRole(ann, 'reader'), signIn(ben), setRole(ben, 'owner')], true);
  const rights = mergeRights(orderForRights([browser, server]), null, 0);
  return [ann, ben, cy].map((user) => rights?.account(user)?.role);
}

test('I11 a browser with a stale sign-in undoes no change of the permissions', () => {
  expect(rolesAfterMerge(branchOf(1, [signIn(cy)], false))).toEqual(['reader', 'owner', 'editor']);
});

test.each([true, false])('I11 the demotions of both branches stay (both compacted: %s)', (isCompacted) => {
  const browser = branchOf(1, [signIn(cy), setRole(cy, 'reader')], isCompacted);
  expect(rolesAfterMerge(browser)).toEqual(['reader', undefined, 'reader']);
});

test('I11 a demotion stays if the account has no device in the first branch', () => {
  expect(rolesAfterMerge(branchOf(1, [setRole(ann, 'editor')], false))[0]).toBe('reader');
});

test('P40 a user whom a compacted branch has erased loses their account and devices in the other', () => {
  const browser = branchOf(1, [signIn(cy), signIn(ann), setRole(ann, 'reader')], false);
  const server = branchOf(2, [signIn(cy), { kind: 'erasures' }, { kind: 'erase', user: cy }], true);
  const rights = mergeRights(orderForRights([browser, server]), null, 0) ?? expect.unreachable();
  expect(rights.authorOf('cy-laptop' as HostId)).toBeNull();
  expect([...rights.accounts.keys()]).toEqual([ann, rights.hashedId(cy)]);
  expect(() => rights.act(signIn(cy), backend, at(4))).toThrow('removed');
});
