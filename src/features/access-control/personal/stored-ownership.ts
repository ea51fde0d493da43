/** Tells from a store alone, without the machine, whether a group would have an owner after this browser's keys go. */
import { configurationIn, membersOf } from '../../../core/configuration.ts';
import type { Index, PersistentState } from '../../../core/types.ts';
import type { CopyLog } from '../../../host/copy-reading.ts';
import { generationOfLog } from '../../../host/log-generation.ts';
import { hostSigner } from '../../../identity/host-keys.ts';
import { devicesWithoutKey } from '../../../identity/sign-out-notice.ts';
import { type HostId, hostOf, type NodeId } from '../../../ids.ts';
import { ReplicatedMachine } from '../../../machine/replicated-machine.ts';
import { sharedSections } from '../../../machine/snapshot/snapshot-stream.ts';
import { statelessMachine } from '../../../machine/define/stateless-machine.ts';
import type { Database, GroupRecord } from '../../../storage/database.ts';
import { LogVerifier } from '../log-verifier.ts';
import { AccessTable } from '../table/access-table.ts';
import { holdersIn, linksIn } from './link-holders.ts';

export interface StoredOwnership {
  readonly database: Database;
  readonly record: GroupRecord;
  readonly state: PersistentState;
  readonly snapshot: CopyLog['snapshot'];
  /** The hosts whose keys are about to be deleted. */
  readonly leaving: readonly HostId[];
  /** If set, another browser of the owner is a way back, provided that it has been connected since this time. */
  readonly connectedSince?: number | undefined;
}

/** Returns whether the stored sightings show that one of `holders` has the committed entry at `index`. */
function isHeld({ record, state }: StoredOwnership, holders: readonly NodeId[], index: Index): boolean {
  const { term } = state.entries.find((entry) => entry.index === index) ?? state.start;
  return holders.some((id) => {
    const { kept = -1, electedIn = -1, point } = record.seen?.[id] ?? {};
    // A leader has every entry that is committed up to its term.
    return Math.max(kept, point?.commit ?? 0) >= index || electedIn >= term;
  });
}

/** Returns the devices that work without the hosts that leave: links that were received, and connected browsers. */
function waysBack(table: AccessTable, stored: StoredOwnership): readonly HostId[] {
  const { database, record, state, leaving, connectedSince = Infinity } = stored;
  const { seen = {}, signOuts = [], unreceivedLinks = [] } = record;
  const configuration = configurationIn(state);
  const hasLostStore = (id: NodeId): boolean => seen[id]?.kept === -1;
  const holders = holdersIn({ table, configuration, signOuts, leaving, hasLostStore });
  const links = linksIn(table, configuration, database.host)
    .filter(({ device, since }) => !unreceivedLinks.includes(device) && isHeld(stored, holders, since))
    .map(({ device }) => device);
  // A browser that is away may be lost, or may have signed out unannounced.
  const connected = holders.filter((id) => (seen[id]?.at ?? 0) >= connectedSince);
  return [...links, ...connected.map(hostOf)];
}

/** Returns the other devices that have given up their keys, or may be about to. */
function signedOutDevices({ record: { signOuts = [] }, state }: StoredOwnership): readonly HostId[] {
  const started = signOuts.filter(({ phase }) => phase === 'started').map(({ member }) => hostOf(member));
  return [...started, ...devicesWithoutKey(signOuts, membersOf(configurationIn(state)))];
}

function isOwnerless(table: AccessTable, stored: StoredOwnership): boolean {
  // The owners of a backend's group return by signing in.
  if (table.backend !== null || table.authorOf(stored.database.host)?.role !== 'owner') return false;
  const usable = waysBack(table, stored);
  const signedOut = signedOutDevices(stored);
  const canReturn = (devices: readonly HostId[]): boolean =>
    devices.some((device) => stored.leaving.includes(device))
      ? devices.some((device) => usable.includes(device))
      : devices.some((device) => !signedOut.includes(device));
  return !table.users.some(
    (user) => user.role === 'owner' && !table.isServer(user) && canReturn(table.devicesOf(user.id)),
  );
}

/**
 * Returns whether this browser's user is the group's only owner, and has no personal link that works without this
 * browser. The entries that are not known to be committed may or may not take effect, so each of them is tried.
 * @throws RaftError NOT_SUPPORTED if Web Crypto fails
 */
export async function losesLastOwner(stored: StoredOwnership): Promise<boolean> {
  const { database, record, state, snapshot } = stored;
  const entries = state.entries.filter(({ index }) => index > (snapshot?.index ?? 0));
  const verifier = new LogVerifier(await hostSigner(database), record.group);
  const { proofs } = await verifier.verify(state.entries, generationOfLog(record));
  const table = new AccessTable();
  const machine = new ReplicatedMachine(statelessMachine, undefined, table);
  if (snapshot !== null) machine.restore(snapshot.sections.slice(0, sharedSections));
  for (const entry of entries) {
    if (entry.index > state.hardState.commit && isOwnerless(table, stored)) return true;
    machine.apply(entry, proofs.get(entry.index));
  }
  return isOwnerless(table, stored);
}
