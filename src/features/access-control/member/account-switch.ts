/**
 * Enables accounts (P20) or erasures (P40), on the leader. Releases before 0.3 or 0.4, respectively, would reject their
 * operations and diverge, so they have to halt first. They halt only at an upgrade within the entry's version limit,
 * which the leader writes. The switch therefore consists of two entries that the leader appends together: an upgrade to
 * the highest version, which current code ignores, and the enabling operation.
 */
import {
  encodeLogCommand,
  encodePayload,
  maxVersion,
  signedMarker,
  type SessionId,
  sessionId,
} from '../../../machine/log/log-command.ts';
import type { PolicyContext } from '../../../member/member-policy.ts';
import { commandStatement, encodeOperation } from '../table/operations.ts';
import type { AccessPolicyInit } from './signed-commands.ts';
import { type HaltReason, haltingPayload, haltSession } from '../../../machine/log/disguises.ts';

export type SwitchKind = HaltReason;

/** Signs and appends both entries. Does nothing unless this member leads, so repeat it until they apply. */
export function appendAccountSwitch(init: AccessPolicyInit & PolicyContext, kind: SwitchKind, wallTime: number): void {
  const { id: proposer, raft, machine, keys, group, generationAt, signed } = init;
  const { version } = machine;
  if (raft.role !== 'leader' || version === null) return;
  const sign = (
    session: SessionId,
    versionLimit: number,
    plain: Uint8Array,
    done: (entry: Uint8Array) => void,
  ): void => {
    const position = { session, sequence: 1 };
    keys.sign(commandStatement(group, generationAt(Infinity), position, plain), (proof) => {
      const payload = Uint8Array.of(signedMarker, ...proof, ...plain);
      done(encodeLogCommand({ ...position, elapsedMs: 0, wallTime, versionLimit, proposer, known: 0, payload }));
    });
  };
  const operation = encodePayload({ kind: 'access-control', version: 1, body: encodeOperation({ kind }) });
  sign(haltSession(keys.device, kind, raft.commit), maxVersion, haltingPayload, (halt) => {
    sign(sessionId(`${keys.device}.${kind}`, raft.commit), version, operation, (enable) => {
      if (raft.propose([halt, enable]).accepted) signed();
    });
  });
}
