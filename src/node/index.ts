/**
 * `flotilla/node`: runs a member of a group in a Node process. Groups without a server require the package
 * `node-datachannel`, and persistent storage requires `classic-level`.
 */
import { resolve } from 'node:path';
import { callOptions, invalid, validateSignal } from '../arguments.ts';
import {
  type CallOptions,
  callValidators,
  openUnlessAborted,
  validateSignalOptions,
  throwIfAborted,
  unlessAborted,
} from '../group/calls.ts';
import type { Group } from '../group/group.ts';
import type { Host } from '../host/host.ts';
import {
  type GroupOptions,
  groupValidators,
  type InviteOptions,
  inviteValidators,
  joinByInvite,
  restoreMember,
  signalingIn,
  type UseHost,
  waitForState,
} from '../host/public-api.ts';
import { SharedHosts } from '../host/shared-hosts.ts';
import { type ListedGroup, listStored, storedGroup } from '../host/stored-groups.ts';
import { enterRoom, type NamedRoomOptions, roomValidators } from '../features/rooms/enter-room.ts';
import { validateFile, validateAddress, validateRestoreKind } from '../host/opening-options.ts';
import { serverKeyOf } from '../identity/invite.ts';
import { type GroupId, validateGroupId } from '../ids.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import type { RestoreAs } from '../storage/restore-backup.ts';
import { joinDeadline } from './join-deadline.ts';
import { validateDatabase, checkStore, type NodeHostOptions, nodeValidators, openNodeHost } from './open-node-host.ts';
import { untilHosted } from './until-hosted.ts';
import { untilReleasedIfUnused } from './when-closed.ts';
import { checkReachable } from './without-webrtc.ts';

export type { Cause } from '../group/cause.ts';
export {
  type ConfirmLink,
  type LinkQuestion,
  type NewPersonalLink,
  type PersonalLinkEntry,
  type PersonalLinks,
  personalLinks,
} from '../group/personal-links.ts';
export { hasInvite, inspectInvite, type InviteInfo } from '../identity/invite.ts';
export type { SnapshotReport, StoreReport } from '../storage/inspection.ts';
export { LevelDatabase, type LevelOptions } from '../storage/key-value/leveldb.ts';
export type { ListedGroup, RestoreAs };
export { whenClosed } from './when-closed.ts';
export type { NodeHostListener } from './node-host.ts';
export type { LogFields, Logger } from '../host/logger.ts';
export type { OpenGroupInfo } from '../host/open-group-list.ts';
export { listOpenGroups, type NodeHostOptions, openNodeHost } from './open-node-host.ts';

export { type MetricsSource, prometheusContentType, prometheusText } from './prometheus.ts';

/** The ways in which a process finds other hosts. */
type Discovery =
  | { readonly signaling: string }
  | { readonly server: string }
  | { readonly transport: NonNullable<NodeHostOptions['transport']> };

/** Options of `createGroup` in Node. `signaling`, `server` or `transport` is required, so that others can join. */
export type NodeCreateOptions<State, Command, Result, Value = unknown> = NodeHostOptions &
  GroupOptions<State, Command, Result, Value> &
  Discovery & {
    /** How long to wait for `server` to host the group, in milliseconds; `Infinity` for no limit. Default: 10,000. */
    readonly timeoutMs?: number;
    /** Resolves without waiting for `server`. Keep the group open until `status().server.isHosted`. Default: false. */
    readonly immediate?: boolean;
  };

/** Options of `joinGroup` in Node. */
export type NodeJoinOptions<State, Command, Result, Value = unknown> = NodeHostOptions &
  InviteOptions<State, Command, Result, Value>;

/** Options of `openRoom` in Node. `signaling`, `server` or `transport` is required to discover other hosts. */
export type NodeRoomOptions<State, Command, Result, Value = unknown> = NodeHostOptions &
  NamedRoomOptions<State, Command, Result, Value> &
  Discovery;

/** Options of `openGroup` in Node. `directory` or `database` is required. */
export type NodeReopenOptions<State, Command, Result, Value = unknown> = NodeHostOptions &
  Omit<InviteOptions<State, Command, Result, Value>, 'invite'> & {
    /** The group to open. Default: the only stored group that uses this machine. */
    readonly id?: GroupId;
  };

/** Options of `listGroups` and `forgetGroup` in Node. `directory` or `database` is required. */
export type NodeStoreOptions = NodeHostOptions & Pick<CallOptions, 'signal'>;

const readStore = callOptions<NodeStoreOptions>({ ...nodeValidators, signal: validateSignal });
const readReopen = callOptions<NodeReopenOptions<unknown, unknown, unknown>>(
  { ...nodeValidators, ...groupValidators, id: validateGroupId },
  'machine',
);
const readCreate = callOptions<NodeCreateOptions<unknown, unknown, unknown>>(
  { ...nodeValidators, ...groupValidators, ...callValidators },
  'machine',
);
const readRoom = callOptions<NodeRoomOptions<unknown, unknown, unknown>>(
  { ...nodeValidators, ...roomValidators },
  'machine',
);
const readJoin = callOptions<NodeJoinOptions<unknown, unknown, unknown>>(
  { ...nodeValidators, ...inviteValidators },
  'machine',
);

/**
 * Creates a group with a new id, like `createGroup` in a browser. With `server`, it resolves only when the server hosts
 * and leads the group, so the process can exit at any time without losing the group or a confirmed command. If that
 * wait fails, the group is deleted here. With `signaling`, this process has the only copy until others join.
 * @throws RaftError INVALID_ARGUMENT, NOT_SUPPORTED, TIMEOUT, ABORTED, STORAGE_IN_USE, STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function createGroup<State, Command, Result, Value = unknown>(
  options: NodeCreateOptions<State, Command, Result, Value>,
): Promise<Group<State, Command, Result, Value>> {
  const read = checkStore(readCreate(options));
  const signaling = signalingIn(read);
  if (read.transport === undefined) {
    if (signaling === null) throw invalid('pass `server` or `signaling`, or a `transport`: otherwise nobody can join');
    await checkReachable(signaling);
  }
  const create = async (host: Host): Promise<Group<State, Command, Result, Value>> => {
    const group = await host.create(read.machine, signaling, read);
    if (read.immediate || serverKeyOf(signaling) === null) return group;
    try {
      await untilHosted(group, host.internals().groups.platform.clock, read);
      return group;
    } catch (error) {
      group.close();
      // Nobody has an invite yet. Ignore a cleanup failure: the caller needs the original error.
      await host.forget(group.id).catch(() => undefined);
      throw error;
    }
  };
  return openUnlessAborted(read.signal, () => useHost(read, create), 'unknown');
}

/**
 * Opens the group of a named room, like `openRoom` in a browser. All groups in one `directory` or `database` share a
 * host, and therefore its ICE servers. See `docs/guides/rooms.md` in this package.
 * @throws RaftError INVALID_ARGUMENT, ROOM_CONFLICT, ABORTED, CLOSED, BANNED, REMOVED, WRONG_MACHINE, NOT_SUPPORTED,
 * STORAGE_IN_USE, STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function openRoom<State, Command, Result, Value = unknown>(
  options: NodeRoomOptions<State, Command, Result, Value>,
): Promise<Group<State, Command, Result, Value>> {
  const read = checkStore(readRoom(options));
  const signaling = signalingIn(read);
  if (read.transport === undefined) validateAddress(signaling ?? undefined, 'signaling');
  const useReachableHost: UseHost = async (action) => {
    if (signaling !== null && read.transport === undefined) await checkReachable(signaling);
    return useHost(read, action);
  };
  return enterRoom(read, useReachableHost, () =>
    import('../features/server-client/account-room.ts').then(({ openByAccount }) => openByAccount),
  );
}

const joinTimeoutWarning =
  'flotilla: no member supplied the state within 10 s, so the group opens with the `initial` state. Pass ' +
  '`waiting` to keep waiting, or `immediate` to skip the wait';

/**
 * Joins a group with an invite, like `joinGroup` in a browser. Resolves when the group's state has been received.
 * Without the `waiting` option it resolves with the initial state after 10 s, unless a download is in progress, since
 * the other members may be waiting for this process. All groups in one `directory` or `database` share a host, and
 * therefore its ICE servers.
 * @throws RaftError with the same codes as in a browser
 */
export async function joinGroup<State, Command, Result, Value = unknown>(
  options: NodeJoinOptions<State, Command, Result, Value>,
): Promise<Group<State, Command, Result, Value>> {
  const read = checkStore(readJoin(options));
  return withJoinDeadline((enough) => joinByInvite(read, (action) => useHost(read, action), enough));
}

/** Runs a call that waits for a group's state, and warns if the deadline has ended the wait. */
async function withJoinDeadline<State, Command, Result, Value>(
  open: (
    enough: (joining: Group<State, Command, Result, Value>) => Promise<void>,
  ) => Promise<Group<State, Command, Result, Value>>,
): Promise<Group<State, Command, Result, Value>> {
  const wait = { wasEnough: false };
  const enough = async (joining: Group<State, Command, Result, Value>): Promise<void> => {
    await joinDeadline(joining, (ms) => new Promise((over) => setTimeout(over, ms).unref()));
    wait.wasEnough = true;
  };
  const group = await open(enough);
  if (wait.wasEnough) process.emitWarning(joinTimeoutWarning, { code: 'FLOTILLA_NOBODY_THERE' });
  return group;
}

/**
 * Reopens a group that is stored in `directory` or `database`, without an invite. If this member has never received
 * the group's state, the call waits like `joinGroup`.
 * @throws RaftError NO_SUCH_GROUP, INVALID_ARGUMENT, WRONG_MACHINE, ABORTED, NOT_SUPPORTED, STORAGE_IN_USE,
 * STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function openGroup<State, Command, Result, Value = unknown>(
  options: NodeReopenOptions<State, Command, Result, Value>,
): Promise<Group<State, Command, Result, Value>> {
  const read = requireStore(readReopen(options));
  const { machine, id, signal } = read;
  signalingIn(read);
  const open = (): Promise<Group<State, Command, Result, Value>> =>
    useHost(read, async (host) => host.open(machine, await storedGroup(host, machine, id), read));
  const group = await openUnlessAborted(signal, open, 'not-done');
  return withJoinDeadline((enough) => waitForState(group, read, enough));
}

/**
 * Lists the groups that are stored in `directory` or `database`, most recently used first.
 * @throws RaftError INVALID_ARGUMENT, ABORTED, NOT_SUPPORTED, STORAGE_IN_USE, STORAGE_FAILED, STORAGE_CORRUPT
 */
export async function listGroups(options: NodeStoreOptions): Promise<readonly ListedGroup[]> {
  const read = requireStore(readStore(options));
  return unlessAborted(read.signal, useStore(read, listStored));
}

/**
 * Deletes a closed group from `directory` or `database`. The other members are not notified, so remove a voter from
 * the group first.
 * @throws RaftError NO_SUCH_GROUP, INVALID_ARGUMENT if the group is open, and the codes of `listGroups`
 */
export async function forgetGroup(id: GroupId, options: NodeStoreOptions): Promise<void> {
  validateGroupId(id, 'id');
  const read = requireStore(readStore(options));
  const forgotten = useStore(read, (host) => host.forget(id));
  await unlessAborted(read.signal, forgotten, 'unknown');
}

/** @throws RaftError INVALID_ARGUMENT unless the options name one store, which outlives its groups */
function requireStore<Options extends NodeHostOptions>(options: Options): Options {
  if (options.directory !== undefined || options.database !== undefined) return checkStore(options);
  throw invalid('pass the `directory` or `database` in which the groups are stored');
}

/** Runs an action that opens no group. Unless others use the directory, it is released before the result settles. */
function useStore<Result>(options: NodeStoreOptions, action: (host: Host) => Promise<Result>): Promise<Result> {
  throwIfAborted(options.signal);
  let used: Host | undefined;
  return useHost(options, (host) => action((used = host))).finally(() => used && untilReleasedIfUnused(used));
}

type Store = Pick<NodeHostOptions, 'database' | 'directory' | 'storage'>;

const hostsOn = (store: Store): SharedHosts<NodeHostOptions> =>
  new SharedHosts<NodeHostOptions>({
    open: openNodeHost,
    defaults: { ...store, iceServers: undefined, iceTransportPolicy: 'all', transport: undefined },
    needOneStore: () => true,
  });

const ofDatabases = new WeakMap<Database, SharedHosts<NodeHostOptions>>();
const ofDirectories = new Map<string, SharedHosts<NodeHostOptions>>();

function sharedHosts({ database, directory }: NodeHostOptions): SharedHosts<NodeHostOptions> {
  if (database !== undefined) {
    const hosts = ofDatabases.get(database) ?? hostsOn({ database });
    ofDatabases.set(database, hosts);
    return hosts;
  }
  if (directory !== undefined) {
    const path = resolve(directory);
    const hosts = ofDirectories.get(path) ?? hostsOn({ directory });
    ofDirectories.set(path, hosts);
    return hosts;
  }
  return hostsOn({ storage: 'memory' });
}

/** Runs an action with the shared host for `directory` or `database`. In memory, the call gets its own host. */
const useHost = <Result>(options: NodeHostOptions, action: (host: Host) => Promise<Result>): Promise<Result> =>
  sharedHosts(options).use(options, action);

/**
 * Restores a backup, exported by a browser or by `LevelDatabase.export`, into a database. It restores the whole
 * log under a new member id, never as the exported member. See the browser's `importStore`.
 * @param file the backup, for example `await openAsBlob(path)`
 * @returns the record of the new member, to pass to `Host.open`
 * @throws RaftError INVALID_ARGUMENT, NOT_SUPPORTED, STORAGE_IN_USE, STORAGE_CORRUPT, STORAGE_FAILED or QUOTA_EXCEEDED,
 *   in which case nothing is stored; ABORTED with the outcome `unknown`, or `not-done` if the signal was aborted before
 *   the call
 */
export async function importStore(
  database: Database,
  file: Blob,
  as: RestoreAs,
  options: Pick<CallOptions, 'signal'> = {},
): Promise<GroupRecord> {
  validateDatabase(database, 'database');
  validateFile(file, 'file');
  validateRestoreKind(as, 'as');
  const { signal } = validateSignalOptions(options);
  throwIfAborted(signal);
  const restored = useHost({ database }, (host) => restoreMember(host, file, as));
  return unlessAborted(signal, restored, 'unknown');
}
