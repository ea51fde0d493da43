/** Signing and authenticating commands in a log that a rollback or a recovery has changed. */
import { expect, test, vi } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { founding } from '../../../src/machine/apply/access-control-start.ts';
import { authenticateEntry } from '../../../src/features/access-control/member/entry-proofs.ts';
import { encodeOperation } from '../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { SignedCommands } from '../../../src/features/access-control/member/signed-commands.ts';
import { rightsEntryOffset, rightsRecoveryId } from '../../../src/identity/rights-recovery.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import {
  encodeLogCommand,
  encodePayload,
  proofBytes,
  type SessionId,
  sessionId,
} from '../../../src/machine/log/log-command.ts';
import type { PolicyContext } from '../../../src/member/member-policy.ts';

const device = 'backend' as HostId;
const keys = {
  device,
  sign: (_statement: Uint8Array, signed: (proof: Uint8Array) => void) => signed(new Uint8Array(proofBytes)),
  check: () => expect.fail('no entry is signed'),
};
const recovery = rightsRecoveryId('A'.repeat(22) as GroupId);

/** Returns whether a member of a group with accounts signs a command of a session that starts at index 20. */
function signsInLog(generation: string, raft: { readonly appliedIndex: number; readonly lastIndex: number }): boolean {
  const table = new AccessTable();
  const at = { index: 1, time: 0, wallTime: 0 };
  table.enable({ users: [{ device, role: 'owner' }], invites: [] }, at);
  table.applySystem(encodeOperation({ kind: 'accounts' }), table.authorOf(device) ?? expect.fail(), at, 'device');
  const context = { raft, signed: () => undefined } as unknown as PolicyContext;
  const init = {
    ...context,
    table,
    keys,
    group: 'group',
    generationAt: () => generation,
    founding: null,
    isCreator: () => false,
  };
  const batch = { session: sessionId('outbox', 20), sequence: 1, known: 0, payloads: [Uint8Array.of(0)] };
  return new SignedCommands(init).sign(batch).length > 0;
}

test("P25 after a rollback, an account's session that starts beyond the log is signed once that log is applied", () => {
  expect(signsInLog(recovery, { appliedIndex: 10, lastIndex: 10 })).toBe(true);
  expect(signsInLog(recovery, { appliedIndex: 9, lastIndex: 10 })).toBe(false);
  expect(signsInLog('', { appliedIndex: 10, lastIndex: 10 })).toBe(false);
});

test('P54 a command that names its maker is signed only when the log is applied up to its session', () => {
  const table = new AccessTable();
  table.enable({ users: [{ device, role: 'owner' }], invites: [] }, { index: 1, time: 0, wallTime: 0 });
  const makers = [{ id: table.authorOf(device)?.id ?? expect.fail(), name: '', since: { recoveries: 0, index: 1 } }];
  function signsAt(appliedIndex: number): boolean {
    const context = { raft: { appliedIndex, lastIndex: 30 }, signed: () => undefined } as unknown as PolicyContext;
    const init = {
      ...context,
      table,
      keys,
      group: 'group',
      generationAt: () => '',
      founding: null,
      isCreator: () => false,
    };
    const batch = { session: sessionId('outbox', 20), sequence: 1, known: 0, payloads: [Uint8Array.of(0)], makers };
    return new SignedCommands(init).sign(batch).length > 0;
  }
  expect([signsAt(19), signsAt(20)]).toEqual([false, true]);
});

test('P18 a `begin` operation in a retained log is not taken for the permissions of the next generation', () => {
  const first = 10;
  const generationAt = (index: number): string => (index >= first ? recovery : '');
  const context = { table: new AccessTable(), keys, group: 'group', generationAt };
  const body = encodeOperation({ kind: 'begin', users: [{ device, role: 'owner' }], invites: [] });
  const payload = encodePayload({ kind: 'access-control', version: 1, body });
  const done = vi.fn<(proof: string) => void>();
  const authenticate = (session: SessionId): void => {
    const header = { elapsedMs: 0, wallTime: 0, versionLimit: 1, proposer: 'a' as NodeId, sequence: 1, known: 0 };
    const data = encodeLogCommand({ ...header, session, payload });
    authenticateEntry(context, { index: first + rightsEntryOffset - 1, term: 1, kind: 'command', data }, done);
  };
  authenticate(sessionId('server', 0));
  expect(done).toHaveBeenLastCalledWith('recovery');
  authenticate(founding);
  expect(done).toHaveBeenLastCalledWith('none');
});
