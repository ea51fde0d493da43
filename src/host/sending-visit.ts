/**
 * One visit of `watchGroups`: runs the stored member of a closed group until its outboxes are empty. It has a host of
 * its own, so the application never shares its group, and to the page it is another tab. The rules are V16 to V19.
 *
 * Nobody looks at a visit. It therefore skips a group that needs its user, and leaves failures in the kept rows.
 */
import { pause } from '../clock.ts';
import { configurationIn, isJoint, isVoter, votersOf } from '../core/configuration.ts';
import { isPair } from '../core/two-voters.ts';
import { serverKeyOf } from '../identity/invite.ts';
import { wasRemoved } from '../identity/stored-keys.ts';
import type { GroupId } from '../ids.ts';
import { type GroupRecord, storeOf } from '../storage/database.ts';
import { RecordDatabase } from '../storage/record-storage.ts';
import type { AnyMachine, GroupFeature, OpeningGroup } from './feature.ts';
import type { Host } from './host.ts';
import type { LoadRequest, LocalGroup } from './local-group.ts';
import { memberOptions } from './opening-options.ts';
import { needsOtherCode } from './tab-outbox.ts';
import { countUnsent, readOutboxes } from './unsent-commands.ts';

/** How long a visit continues without progress. It covers a connection through TURN, and an election. */
const patienceMs = 20_000;
const checkMs = 100;

export interface VisitRequest {
  readonly group: GroupId;
  readonly machine: AnyMachine;
  readonly options: OpeningGroup['options'];
}

/**
 * Returns whether a group's commands can be sent unattended. Only a tracker finds their failures later, and no row
 * keeps a result. The other cases end in a join or a recovery, of which a page must tell its user.
 */
export function mayVisit(record: GroupRecord): boolean {
  const { keepsFailures, reportsResults, keys, origin, isCopy, isIncomplete, yielding, retainedLogs = [] } = record;
  if (keepsFailures !== true || reportsResults === true || wasRemoved(keys) || origin !== undefined) return false;
  return isCopy !== true && isIncomplete !== true && yielding === undefined && retainedLogs.length === 0;
}

/** Returns whether a voter that leaves keeps its vote (V9). Otherwise it loses the vote anyway when the visit ends. */
function hasLastingVotes({ options }: VisitRequest, { signaling }: GroupRecord): boolean {
  const { autopilot } = memberOptions(options, 'full', serverKeyOf(signaling) !== null);
  return !autopilot || autopilot.minVoters !== undefined;
}

/** Decides under the group's lock whether there is anything to do, and how to open the group. */
async function prepare(host: Host, request: VisitRequest): Promise<Omit<LoadRequest, 'machine'> | undefined> {
  const { database } = host.internals().groups.platform;
  const record = await database.group(request.group);
  if (record === null || !mayVisit(record) || !(database instanceof RecordDatabase)) return undefined;
  if ((await database.waiting(record.group, storeOf(record))) === 0) return undefined;
  // Only the rules can tell whether a command in the log was refused, but that needs no connection.
  const staysOffline = (await countUnsent(database, record)) === 0;
  const outboxes = await readOutboxes(database, record);
  if (outboxes.some(({ commands }) => needsOtherCode(commands, request.machine))) return undefined;
  // A guest that votes is demoted (V15), which would take a lasting vote away.
  const log = hasLastingVotes(request, record) ? await database.wholeLog(storeOf(record)) : null;
  const keepsVote = log !== null && isVoter(configurationIn(log.state), record.member);
  const guest = request.options.guest === true || !keepsVote;
  return {
    record,
    staysOffline,
    options: { ...request.options, guest, settings: { ...request.options.settings, holdsUpgrades: true } },
  };
}

/** Keeps a visit from gaining a vote, and from taking those of absent members. */
function votingLimits({ options, replicas, attachment, platform }: LocalGroup): GroupFeature {
  return {
    onMemberChanged() {
      const { id, configuration } = replicas.networked.member;
      if (options.guest === true || isVoter(configuration, id)) return;
      // This member was replaced while it was away. A link learns of a guest only at its admission.
      Object.assign(options, { guest: true });
      platform.clock.defer(() => attachment.reattach());
    },
    // Visits that elected each other would demote the absent voters, and leave with the only votes. A pair needs both
    // of its voters already.
    acceptMessage({ kind, from }) {
      if (kind !== 'RequestPreVote' && kind !== 'RequestVote') return true;
      const { configuration, components } = replicas.networked.member;
      return isPair(configuration) || !components.peers.isGuest(from);
    },
  };
}

/** Returns whether the group is moving votes, so that it could depend on this member if that left now. */
function isMovingVotes({ options, replicas }: LocalGroup): boolean {
  const { member } = replicas.networked;
  const { id, configuration, components } = member;
  if (!member.hasQuorum) return false;
  // M20: a voter that restarts without the change would wait for this member.
  if (!isVoter(configuration, id)) return !member.isConfigurationDurable;
  const { commit, lastIndex, autopilot } = member.status();
  if (commit < lastIndex || isJoint(configuration) || autopilot?.isChangeDue === true) return true;
  const hasSuccessor = votersOf(configuration).some((voter) => voter !== id && components.peers.isConnected(voter));
  return options.guest === true && hasSuccessor;
}

/** Resolves when the outboxes are empty and the votes have settled, or when a further wait is useless. */
async function untilSent(local: LocalGroup): Promise<void> {
  const { group, record, replicas, platform } = local;
  const { clock, database } = platform;
  let left = Infinity;
  let progressAt = clock.now();
  while (!replicas.isStopped() && replicas.isPrimary() && clock.now() - progressAt < patienceMs) {
    const { cause, member } = group.status();
    if (member.halted || replicas.visible.isCopy) return;
    // The write that removes a failed command also stores its row.
    const stored = await database.waiting(record.group, storeOf(record));
    if (stored === 0 && !isMovingVotes(local)) return;
    // A download that is interrupted starts over.
    if (stored < left || (cause?.kind === 'loading' && cause.progress !== null)) progressAt = clock.now();
    left = stored;
    await pause(clock, checkMs);
  }
}

/**
 * Sends the waiting commands of a group, unless a tab has it open. The caller closes `host` afterwards.
 * @param host has `isVisit` and `shared`
 * @param end closes `host`. It is called when a tab wants the group, when the page is cached, and at a sign-out.
 * @throws RaftError any error of opening a group
 */
export async function visitToSend(host: Host, request: VisitRequest, end: () => void): Promise<void> {
  const { groups, addTask } = host.internals();
  const lock = await groups.platform.shared?.locks.borrow?.(request.group, end);
  if (!lock) return;
  const prepared = await prepare(host, request).catch((error: unknown) => {
    lock.release();
    throw error;
  });
  if (prepared === undefined || host.isClosed) {
    lock.release();
    return;
  }
  addTask({ place: prepared.record, pause: end, resume: () => undefined, end });
  const opening = groups.open({ ...prepared, machine: request.machine, addFeature: votingLimits }, lock);
  const local = groups.get((await opening).id);
  if (local !== undefined) await untilSent(local);
}
