/**
 * Replays a store or a backup without the application's code, to learn its rights, its machine version and its
 * sessions. No member runs, and nothing is written.
 */
import type { Entry, Index, NodeId } from '../../../core/types.ts';
import { WebCryptoKeys } from '../../../features/access-control/keys/device-keys.ts';
import { type Generation, recoveryBefore, signedGroup } from '../../../identity/group-generation.ts';
import { type HostIdentity, hostSigner } from '../../../identity/host-keys.ts';
import type { GroupId } from '../../../ids.ts';
import { ReplicatedMachine } from '../../../machine/replicated-machine.ts';
import type { Author } from '../../../machine/author.ts';
import { proposalIn } from '../../../machine/log/command-ids.ts';
import { type LogCommand } from '../../../machine/log/log-command.ts';
import { type Fingerprint, taggedRelease } from '../../../machine/releases/fingerprint.ts';
import { releaseAfter } from '../../../machine/releases/claims.ts';
import { SectionReader, sharedSections } from '../../../machine/snapshot/snapshot-stream.ts';
import { statelessMachine } from '../../../machine/define/stateless-machine.ts';
import { type ProofContext, authenticateEntry } from '../../../features/access-control/member/entry-proofs.ts';
import type { Proof } from '../../../machine/apply/command-policy.ts';
import { AccessTable } from '../../../features/access-control/table/access-table.ts';
import { storedIn } from '../../../storage/cross-tab-database.ts';
import { type GroupRecord, storeOf } from '../../../storage/database.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import type { BackupFile } from '../../../storage/read-backup.ts';
import { recordBytes } from '../../../storage/record-format.ts';
import { verifiedStateIn } from '../../../storage/restore-backup.ts';
import type { RightsCheckpoint } from '../catalog/checkpoint.ts';
import { decodeEntry, isProposed, type Proposed } from '../../../machine/log/entries.ts';

/** A proposal that has taken its sequence number in a replayed log. */
export interface ReplayedProposal {
  readonly index: Index;
  readonly head: LogCommand;
  readonly content: Proposed;
  readonly author: Author | undefined;
  readonly proposer: NodeId | null;
  /** Without the application's reducer, only Flotilla's own checks reject. Unknown if the snapshot includes it. */
  readonly outcome: 'applied' | 'rejected' | 'unknown';
  /** Its group time, unless the snapshot includes it. */
  readonly time?: number | null;
  /** The due entries since the previous proposal, on whose effects this one may depend. */
  readonly dueBefore?: readonly ReplayedDue[];
}

interface ReplayedDue {
  readonly head: LogCommand;
  /** The entry's group time; null if the snapshot includes it. */
  readonly time: number | null;
}

export interface Replayed {
  readonly log: Backup;
  readonly checkpoint: RightsCheckpoint;
  readonly table: AccessTable;
  readonly machine: Pick<
    ReplicatedMachine<null, never, null>,
    'lastOf' | 'isForgotten' | 'sessionProgress' | 'time' | 'sealing'
  > & { readonly running: { readonly dueSince: number | null } };
  readonly proposals: readonly ReplayedProposal[];
  /** The release that the group runs at the end of the log; null if that is unknown, or its machine has none. */
  readonly release: Fingerprint | null;
}

/** The number of signatures that are verified concurrently. */
const batchSize = 256;

export const lastIndexOf = ({ state }: Backup): number => (state.entries.at(-1) ?? state.start).index;

/**
 * Reads all entries of a member's store, including those that it does not know to be committed.
 * @returns null if the store has none
 * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED
 */
export async function readStore(database: LevelDatabase, record: GroupRecord): Promise<Backup | null> {
  await database.flush(storeOf(record));
  const stored = await storedIn(database.records(storeOf(record)));
  const backup = stored && { ...stored, generation: record.generation ?? [] };
  return backup !== null && lastIndexOf(backup) > 0 ? backup : null;
}

/** Reads all entries of a file, including its uncommitted tail. See `verifiedStateIn` for the errors. */
export async function readFile(file: BackupFile): Promise<Backup> {
  return { ...(await verifiedStateIn(file)), generation: file.record.generation ?? [] };
}

/**
 * Verifies the signatures of entries concurrently.
 * @throws RaftError NOT_SUPPORTED if Web Crypto fails
 */
export async function proofsOf(
  identity: HostIdentity,
  group: GroupId,
  generation: Generation,
  entries: readonly Entry[],
): Promise<Proof[]> {
  const signer = await hostSigner(identity);
  return new Promise((resolve, failed) => {
    const context: ProofContext = {
      table: new AccessTable(),
      keys: new WebCryptoKeys(signer, { pause: () => Promise.resolve(), failed }),
      group: signedGroup(group, generation),
      generationAt: (index) => recoveryBefore(generation, index),
    };
    const proofs = entries.map((entry) => new Promise<Proof>((done) => authenticateEntry(context, entry, done)));
    Promise.all(proofs).then(resolve, failed);
  });
}

/** @param from the index after which `proposals` starts; by default, that of the snapshot */
export async function replay(identity: HostIdentity, group: GroupId, backup: Backup, from?: Index): Promise<Replayed> {
  const { state, read, generation } = backup;
  const { snapshot = null } = state;
  const table = new AccessTable();
  const machine = new ReplicatedMachine(statelessMachine, undefined, table);
  let release: Fingerprint | null = null;
  if (snapshot !== null) {
    const reader = new SectionReader();
    for (let at = 0; at < snapshot.bytes && reader.sections.length < sharedSections; at += recordBytes) {
      reader.add(await read(at, recordBytes));
    }
    machine.restore(reader.sections.slice(0, sharedSections));
    const tag = reader.sections[sharedSections];
    release = tag === undefined ? null : taggedRelease(tag);
  }
  const restored = snapshot?.index ?? 0;
  const proposals: ReplayedProposal[] = [];
  const due: ReplayedDue[] = [];
  const apply = (entry: Entry, proof: Proof | undefined): void => {
    const head = proposalIn(entry);
    const content = decodeEntry(entry)?.content;
    const author = head === null ? undefined : table.authorIn(head.session);
    const running = machine.version;
    const effect = entry.index > restored ? machine.apply(entry, proof) : null;
    if (head === null || content === undefined) return;
    if (content.kind === 'due') due.push({ head, time: entry.index > restored ? machine.time : null });
    if (!isProposed(content)) return;
    const proposal = { index: entry.index, head, content };
    const proposer = machine.proposerOf(head.session);
    const outcome = effect?.kind === 'effect' ? effect.verdict.kind : null;
    if (outcome === 'applied' || outcome === 'rejected')
      proposals.push({ ...proposal, author, proposer, outcome, time: machine.time, dueBefore: due.splice(0) });
    const { session, sequence } = head;
    if (outcome === 'applied') release = releaseAfter(release, session, content, running, machine.version);
    const isInSnapshot = entry.index <= restored && sequence <= machine.lastOf(session);
    if (isInSnapshot && (proof !== 'none' || !table.isEnabled))
      proposals.push({ ...proposal, author, proposer, outcome: 'unknown', dueBefore: due.splice(0) });
  };
  const entries = state.entries.filter(({ index }) => index > (from ?? restored));
  for (let first = 0; first < entries.length; first += batchSize) {
    const batch = entries.slice(first, first + batchSize);
    const proofs = await proofsOf(identity, group, generation, batch);
    for (const [i, entry] of batch.entries()) apply(entry, proofs[i]);
  }
  const encodedTable = table.isEnabled ? table.encode() : null;
  return {
    checkpoint: { generation, index: lastIndexOf(backup), version: machine.version, table: encodedTable },
    log: backup,
    table,
    machine,
    proposals,
    release,
  };
}

/** Replays a member's store and returns its checkpoint, or null if the store is empty. */
export async function checkpointOfStore(
  database: LevelDatabase,
  record: GroupRecord,
): Promise<RightsCheckpoint | null> {
  const stored = await readStore(database, record);
  return stored && (await replay(database, record.group, stored)).checkpoint;
}
