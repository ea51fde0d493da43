/**
 * Sends a backend's state to a server that needs a snapshot (K14). The server copies one from a page chunk by chunk,
 * at the speed of its storage, but the replica of a Worker ends with its request.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { splitIntoChunks } from '../../machine/snapshot/snapshot-stream.ts';
import type { OwnerCaller } from '../namespaces/owner-calls.ts';

/** The server stores each chunk with one write, for which the writes of its log wait. */
const chunkBytes = 512 * 1024;
const idBytes = 16;

/** @throws the error of a call, or of the machine's serialization */
export async function supplySnapshot(owner: OwnerCaller, name: string, replica: GroupReplica): Promise<void> {
  const { member, record } = replica;
  const { group } = record;
  if (!(await owner.call(name, 'reserveSnapshot', group))) return;
  const { raft, machine, applier, snapshots } = member.components;
  const position = raft.snapshotPoint();
  const isCurrent = member.refusal === null && applier.diverged === null && !snapshots.isRestoring;
  if (!isCurrent || !machine.hasState || position?.index !== applier.appliedIndex) return;
  const chunks = [...splitIntoChunks(machine.snapshot(position.index), chunkBytes)];
  const snapshot = {
    ...position,
    id: toBase64Url(randomBytes(idBytes)),
    bytes: chunks.reduce((sum, chunk) => sum + chunk.length, 0),
    checksum: chunks.reduce((sum, chunk) => crc32c(chunk, sum), 0),
  };
  await owner.call(name, 'storeSnapshot', { group, from: member.id, snapshot, chunks });
}
