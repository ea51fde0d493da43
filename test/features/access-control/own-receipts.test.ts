/** A member skips the verification of its own receipt only at the place for which it has signed that receipt. */
import { expect, test } from 'vitest';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { SignedCommands } from '../../../src/features/access-control/member/signed-commands.ts';
import type { HostId } from '../../../src/ids.ts';
import type { Proof } from '../../../src/machine/apply/command-policy.ts';
import { receiptSession } from '../../../src/machine/log/disguises.ts';
import { encodeLogCommand, type SessionId } from '../../../src/machine/log/log-command.ts';
import { encodeReceipt } from '../../../src/machine/log/receipt.ts';
import type { PolicyContext } from '../../../src/member/member-policy.ts';
import { simAccessControl } from '../../../toolkit/world/sim-access-control.ts';

const proposer = 'A.1' as NodeId;
const session = receiptSession('A', 5);

interface Place {
  readonly session?: SessionId;
  readonly sequence?: number;
  readonly generation?: string;
}

/** Signs a receipt, and returns how its signer authenticates the same bytes at a place in the log. */
function proofAt({ generation = '', ...place }: Place): Proof {
  let current = '';
  const init = simAccessControl(proposer, { generationAt: () => current });
  init.table.enable(
    { users: [{ device: 'A' as HostId, role: 'owner' }], invites: [] },
    { index: 1, time: 0, wallTime: 0 },
  );
  const commands = new SignedCommands({ ...({} as PolicyContext), ...init });
  let payload: Uint8Array = encodeReceipt({ index: 5, time: 0, form: 1, digest: 7, sender: 'author' });
  commands.signAlone(session, payload, (signed) => (payload = signed));
  current = generation;
  const header = { elapsedMs: 0, wallTime: 0, versionLimit: 1, proposer, session, sequence: 1, known: 0 };
  const entry: Entry = { index: 6, term: 1, kind: 'command', data: encodeLogCommand({ ...header, ...place, payload }) };
  commands.arrived([entry]);
  return commands.proofOf(entry);
}

test.each<[Place, Proof]>([
  [{}, 'device'],
  [{ session: receiptSession('A', 4) }, 'none'],
  [{ session: receiptSession('B', 5) }, 'none'],
  [{ sequence: 2 }, 'none'],
  [{ generation: 'later' }, 'none'],
])('P2 a member that meets the bytes of its own receipt at %j finds the proof %s', (place, proof) => {
  expect(proofAt(place)).toBe(proof);
});
