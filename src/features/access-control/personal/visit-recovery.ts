/**
 * Lets an owner force-recover a group from a visit, which has no store (P48). The recovery continues the best whole log
 * among the connected members. The link's key signs the recovery and the entries that enrol this browser, and both are
 * stored together, so a crash leaves either nothing or a member that can lead.
 */
import { bootstrapConfiguration, configurationIn } from '../../../core/configuration.ts';
import type { Entry, NodeId, PersistentState } from '../../../core/types.ts';
import { toBase64Url } from '../../../encoding/base64url.ts';
import { RaftError } from '../../../errors.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import { randomOf, type Visit } from '../../../host/platform.ts';
import { type Generation, type Recovery, signedGroup } from '../../../identity/group-generation.ts';
import { type HostSigner, hostSigner } from '../../../identity/host-keys.ts';
import { signGeneration } from '../../../identity/recovery-proof.ts';
import { type InviteKey, noKeys } from '../../../identity/stored-keys.ts';
import type { PersonId } from '../../../ids.ts';
import { encodeLogCommand, encodePayload, sessionId, signedMarker } from '../../../machine/log/log-command.ts';
import type { CommittedState } from '../../../storage/cross-tab-database.ts';
import { newMemberId } from '../../../storage/new-member.ts';
import { withAllCommitted } from '../../../storage/restore-backup.ts';
import type { GroupSecrets } from '../group-secrets.ts';
import { newLinkRecoveryId } from '../link-recovery-id.ts';
import { tableAtLogEndOf } from '../member/access-policy.ts';
import type { ReplicaView } from '../replica-view.ts';
import type { AccessTable } from '../table/access-table.ts';
import { commandStatement, encodeOperation, type Operation } from '../table/operations.ts';
import { recoveryQuestion } from './visit-recovery-question.ts';

type SourceLog = CommittedState & { readonly source: NodeId | null };

/** What a visit needs of `GroupGenerations`. */
export interface VisitGenerations {
  readonly current: Generation;
  bestLog(): Promise<SourceLog | null>;
}

/** Returns the operations that enrol this browser, and the key of their device link. */
export type PlanEnrolment = (
  table: AccessTable,
) => Promise<{ readonly key: InviteKey; readonly operations: readonly Operation[] }>;

export interface VisitRecoveryInit {
  readonly context: FeatureContext;
  readonly replica: ReplicaView;
  /** By these, the members that are no newer than the source recognize the recovered browser (P13). */
  readonly secrets: Pick<GroupSecrets, 'all'>;
  readonly generations: VisitGenerations;
  readonly visit: Pick<Visit, 'device' | 'storeRecovered'>;
  readonly plan: PlanEnrolment;
}

export interface RecoveryOffer {
  readonly source: { readonly id: PersonId | null; readonly name: string };
  readonly paragraphs: readonly string[];
  readonly label: string;
  /**
   * Stores the recovered member of this browser.
   * @throws RaftError NOT_RECOVERABLE if the offer is outdated; STORAGE_FAILED, QUOTA_EXCEEDED
   */
  run(): Promise<void>;
}

/** What a recovery starts from. `table` is that at the end of `log`. */
interface Basis {
  readonly generation: Generation;
  readonly log: SourceLog;
  readonly table: AccessTable;
}

const sessionNameBytes = 9;

const endOf = ({ entries, start }: PersistentState): Pick<Entry, 'index' | 'term'> => entries.at(-1) ?? start;

const outdated = (): RaftError =>
  new RaftError('NOT_RECOVERABLE', 'the group has changed since the recovery was offered: confirm it again');

/** Returns null if a recovery is not needed or not allowed, or while the data is still arriving. */
export async function prepareRecovery(init: VisitRecoveryInit): Promise<RecoveryOffer | null> {
  const offered = await findBasis(init);
  if (offered === null) return null;
  const { log, table } = offered;
  const linked = [...init.replica.links].map(({ admission }) => admission.member);
  return {
    ...recoveryQuestion({ table, source: log.source, configuration: configurationIn(log.state), linked }),
    async run() {
      // The user may have taken long to answer, and has agreed only to the data that the question named.
      const basis = await findBasis(init);
      if (basis === null || !haveSameLog(basis, offered)) throw outdated();
      await recover(init, basis);
    },
  };
}

function haveSameLog(one: Basis, other: Basis): boolean {
  const end = endOf(one.log.state);
  const { index, term } = endOf(other.log.state);
  return one.generation === other.generation && end.index === index && end.term === term;
}

/** A server that is merely unreachable will return with its data, so it is no reason to recover. */
function needsRecovery({ context: { group, replicas }, replica: { member } }: VisitRecoveryInit): boolean {
  if (replicas.isStopped() || member.isEmpty || member.hasQuorum) return false;
  // N9: a refused member may have newer commands, and cannot send its log.
  if (group.control.owner.status().mismatch?.mayBeNeeded === true) return false;
  return group.serverLoss === null ? group.status().cause?.kind === 'no-quorum' : group.serverLoss === 'lost';
}

async function findBasis(init: VisitRecoveryInit): Promise<Basis | null> {
  const { generations, replica } = init;
  if (!needsRecovery(init)) return null;
  const generation = generations.current;
  const log = await generations.bestLog().catch((error: unknown) => {
    // A member that does not respond may have newer data, so the visit keeps waiting.
    if (error instanceof RaftError && error.code === 'NOT_RECOVERABLE') return null;
    throw error;
  });
  const table = log && (await tableAtEnd(replica, log.state));
  if (log === null || !table?.mayRecover(replica.device)) return null;
  return needsRecovery(init) ? { generation, log, table } : null;
}

/** Returns the table at the end of a log; null if the replica's applied state is not from that log. */
async function tableAtEnd(replica: ReplicaView, state: PersistentState): Promise<AccessTable | null> {
  const { start, entries } = state;
  const log = { lastIndex: endOf(state).index, entryAt: (index: number) => entries[index - start.index - 1] };
  const isInLog = (): boolean =>
    replica.member.appliedIndex >= start.index && replica.member.appliedIndex <= log.lastIndex;
  await replica.changes.until(() => !isInLog() || tableAtLogEndOf(replica.member, log) !== null);
  return isInLog() ? tableAtLogEndOf(replica.member, log) : null;
}

async function recover(init: VisitRecoveryInit, { generation: before, log, table }: Basis): Promise<void> {
  const { context, visit, plan, secrets } = init;
  const { platform, record } = context;
  const { state, read } = log;
  const random = randomOf(platform);
  const signer = await hostSigner(platform.database);
  const { index, term } = endOf(state);
  const recovery = { id: await newLinkRecoveryId(visit.device, random), index, term };
  const generation = await signGeneration(signer, record.group, before, recovery);
  const { key, operations } = await plan(table);
  const entries = [...state.entries, ...(await signedEntries(init, signer, recovery, operations))];
  const { group, access, signaling, machine } = (await platform.database.group(record.group)) ?? record;
  const member = newMemberId(visit.device, random);
  const configuration = { ...bootstrapConfiguration([member]), banned: configurationIn(state).banned };
  const hardState = { ...state.hardState, term: Math.max(term, state.hardState.term) };
  if (!needsRecovery(init)) throw outdated();
  await visit.storeRecovered(
    { group, access, signaling, machine, generation, member, keys: { ...noKeys, secrets: secrets.all, cameBy: key } },
    { state: withAllCommitted({ ...state, hardState, entries }, configuration), read },
  );
}

/** Returns the first entries after `recovery`, as a leader would have appended them for a new session of the link. */
function signedEntries(
  { context: { platform, record }, replica: { member }, generations }: VisitRecoveryInit,
  signer: HostSigner,
  recovery: Recovery,
  operations: readonly Operation[],
): Promise<Entry[]> {
  const group = signedGroup(record.group, generations.current);
  const header = {
    session: sessionId(`${signer.id}.${toBase64Url(randomOf(platform)(sessionNameBytes))}`, recovery.index),
    proposer: member.id,
    known: 0,
    elapsedMs: 0,
    wallTime: platform.clock.wallTime(),
    versionLimit: member.machineVersion ?? 1,
  };
  return Promise.all(
    operations.map(async (operation, position): Promise<Entry> => {
      const head = { ...header, sequence: position + 1 };
      const unsigned = encodePayload({ kind: 'access-control', version: 1, body: encodeOperation(operation) });
      const signature = await signer.sign(commandStatement(group, recovery.id, head, unsigned));
      const payload = Uint8Array.of(signedMarker, ...signer.publicKey, ...signature, ...unsigned);
      const data = encodeLogCommand({ ...head, payload });
      return { index: recovery.index + head.sequence, term: recovery.term, kind: 'command', data };
    }),
  );
}
