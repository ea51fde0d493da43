/** Decides from a store alone whether deleting it could lose commands, or a needed vote. Used by `signOut`. */
import { configurationIn, exclusionOf, isVoter, membersOf } from '../core/configuration.ts';
import type { Configuration, NodeId, PersistentState } from '../core/types.ts';
import { serverKeyOf } from '../identity/invite.ts';
import { mayBeDeleted } from '../identity/sign-out-notice.ts';
import { wasRemoved } from '../identity/stored-keys.ts';
import { type Database, type GroupRecord, type Sighting, storeOf } from '../storage/database.ts';
import type { Host } from './host.ts';
import { canContinue, covers, type Loss, type SignOutTarget } from './signing-out.ts';
import { countUnsent } from './unsent-commands.ts';
import { mayChangeState } from '../machine/log/entries.ts';

/** Returns whether a member's store can never run again, so that it confirms nobody's sign-out. */
export function isFormerMember({ member, keys, isCopy }: GroupRecord, configuration: Configuration): boolean {
  return wasRemoved(keys) || isCopy === true || exclusionOf(configuration, member) !== null;
}

/** Returns whether there is present evidence that a browser still has its store. */
type IsPresent = (id: NodeId, sighting: Sighting) => boolean;

/**
 * A browser that is merely remembered may have signed out since, relying on this one. A server never signs out.
 * @param log null if the store is empty, and undefined if the database cannot read it
 */
function isOnlyCopy(
  record: GroupRecord,
  log: { readonly state: PersistentState } | null | undefined,
  isPresent: IsPresent,
): boolean {
  const { member, seen = {}, signOuts = [] } = record;
  const sightings = Object.values(seen);
  if (log === null) return false;
  const isFormer = log !== undefined && isFormerMember(record, configurationIn(log.state));
  const remaining = Object.entries(seen).filter(([id]) => !mayBeDeleted(signOuts, id));
  const otherDisks = remaining
    .filter(([id, sighting]) => isFormer || sighting.isServer === true || isPresent(id as NodeId, sighting))
    .map(([, sighting]) => sighting)
    .filter(({ isSameBrowser, kept }) => !isSameBrowser && kept !== -1);
  if (log === undefined) return otherDisks.length === 0;
  const { hardState, start, entries } = log.state;
  if (hardState.vote !== member) {
    // The member has yet to join, unless it was imported as a group of its own.
    if (sightings.length === 0) return start.configuration.voters.includes(member);
    // Another member has led last. Releases before 0.6 have not recorded which.
    const isLeaderUnknown = sightings.every(({ electedIn }) => electedIn === undefined);
    if (isLeaderUnknown && remaining.length === sightings.length) return otherDisks.length === 0;
  }
  // A leader has every command that is committed up to its term. No other member needs to have them (W1).
  const lastCommand = entries.findLast(mayChangeState) ?? start;
  return otherDisks.every(({ kept = -1, electedIn = -1 }) => kept < lastCommand.index && electedIn < lastCommand.term);
}

/** Returns whether the members in other browsers cannot elect a leader without this one. */
function hasNeededVote(record: GroupRecord, state: PersistentState): boolean {
  const { member, seen = {}, signOuts = [], signaling, isCopy, keys } = record;
  if (serverKeyOf(signaling) !== null || isCopy === true || keys?.isOut === true) return false;
  const remains = (id: NodeId): boolean =>
    id !== member && seen[id]?.isSameBrowser !== true && !mayBeDeleted(signOuts, id);
  // A page in memory loses its store when it closes, without a notice.
  const canReturn = (id: NodeId): boolean => remains(id) && seen[id]?.kept !== -1;
  const { commit, mayLeadAlone = false } = state.hardState;
  const committed = { ...state, entries: state.entries.filter(({ index }) => index <= commit) };
  // A change that is not known to be committed may or may not take effect.
  return [configurationIn(committed), configurationIn(state)].some((configuration) => {
    if (!isVoter(configuration, member) || !membersOf(configuration).some(remains)) return false;
    return mayLeadAlone || !canContinue(configuration, canReturn);
  });
}

/**
 * Returns whether neither a server nor one of the peers that have `confirmed` this sign-out has all commands. Such a
 * peer cannot rely on this store for its own sign-out, so the last copy is never deleted, in any order of calls (V11).
 */
export async function lacksWitness(
  database: Database,
  record: GroupRecord,
  confirmed: ReadonlySet<NodeId>,
): Promise<boolean> {
  return isOnlyCopy(record, await database.wholeLog?.(storeOf(record)), (id) => confirmed.has(id));
}

/** Returns the groups that a host runs, and that lack a witness. Nobody counts on a member in memory. */
export async function unwitnessedLosses(host: Host, target: SignOutTarget): Promise<Loss[]> {
  const losses: Loss[] = [];
  for (const { record, replicas, platform } of [...host.internals().groups.byId.values()]) {
    const { isSecondary, member, signOuts } = replicas.networked;
    if (!covers(target, record) || isSecondary || member.status().durability === 'memory') continue;
    const stored = await platform.database.group(record.group);
    if (stored === null) continue;
    if (!(await lacksWitness(platform.database, { ...stored, signOuts: signOuts.all }, signOuts.confirmed))) continue;
    // A group with a server announces a sign-out only now, because that server is usually witness enough.
    signOuts.start();
    losses.push({ code: 'ONLY_COPY', group: record.group });
  }
  return losses;
}

/**
 * @param since the start of the sign-out. A browser counts as a copy only if it has been connected since.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function storedLoss(database: Database, record: GroupRecord, since = 0): Promise<Loss | null> {
  const { group, origin, retainedLogs = [] } = record;
  if ((await countUnsent(database, record)) > 0) return { code: 'UNSENT_COMMANDS', group };
  if (record.replaced?.cause === 'unconfirmed') return null;
  // A retained log may have commands that a recovery has dropped.
  const isRetained = origin !== undefined || retainedLogs.length > 0;
  const log = await database.wholeLog?.(storeOf(record));
  if (isRetained || isOnlyCopy(record, log, (_, { at }) => at >= since)) return { code: 'ONLY_COPY', group };
  return log && hasNeededVote(record, log.state) ? { code: 'ONLY_COPY', group, vote: 'needed' } : null;
}
