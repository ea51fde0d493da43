/**
 * Enables accounts (P20) or erasures (P40), on the leader. Releases before 0.3 or 0.4, respectively, would reject their
 * operations and diverge, so they have to halt first. They halt only at an upgrade within the entry's version limit,
 * which the leader writes. The switch therefore consists of two entries that the leader appends together: an upgrade to
 * the highest version, which current code ignores, and the enabling operation.
 */
import { erasureSessionMark, haltSessionMark } from '../../../machine/log/compatibility.ts';
import {
  type DecodedPayload,
  encodeLogCommand,
  encodePayload,
  maxVersion,
  type SessionId,
  signedMarker,
} from '../../../machine/log/log-command.ts';
import type { PolicyContext } from '../../../member/member-policy.ts';
import { commandStatement, encodeOperation } from '../table/operations.ts';
import type { AccessPolicyInit } from './signed-commands.ts';

const haltMarks = { accounts: haltSessionMark, erasures: erasureSessionMark } as const;

export type SwitchKind = 'accounts' | 'erasures';

/** Signs and appends both entries. Does nothing unless this member leads, so repeat it until they apply. */
export function appendAccountSwitch(init: AccessPolicyInit & PolicyContext, kind: SwitchKind, wallTime: number): void {
  const { id: proposer, raft, machine, keys, group, generationAt, signed } = init;
  const { version } = machine;
  if (raft.role !== 'leader' || version === null) return;
  const sign = (
    mark: string,
    versionLimit: number,
    content: DecodedPayload,
    done: (entry: Uint8Array) => void,
  ): void => {
    const position = { session: `${keys.device}${mark}${raft.commit.toString(36)}` as SessionId, sequence: 1 };
    const plain = encodePayload(content);
    keys.sign(commandStatement(group, generationAt(Infinity), position, plain), (proof) => {
      const payload = Uint8Array.of(signedMarker, ...proof, ...plain);
      done(encodeLogCommand({ ...position, elapsedMs: 0, wallTime, versionLimit, proposer, known: 0, payload }));
    });
  };
  sign(haltMarks[kind], maxVersion, { kind: 'upgrade', version: maxVersion }, (halt) => {
    sign(`.${kind}@`, version, { kind: 'access-control', version: 1, body: encodeOperation({ kind }) }, (enable) => {
      if (raft.propose([halt, enable]).accepted) signed();
    });
  });
}
