/**
 * The calls that run at the owner of a namespace: for pages, for the application's backend and for operators. Arguments
 * and results are plain data, so that a process that does not own the namespace can forward a call.
 */
import { invalid } from '../../arguments.ts';
import type { GroupId } from '../../ids.ts';
import type { InviteKeys } from '../hosting/catalog/group-index.ts';
import type { FolderOutcome, RestoreResult } from '../hosting/procedures/restore.ts';
import type { ServerCore } from '../hosting/server-core.ts';
import type { SuppliedSnapshot } from '../hosting/groups/snapshot-intake.ts';
import { locateBackupFolder } from './backup-layout.ts';
import { deleteGroups, type DeleteResult } from './delete-call.ts';
import type { FeedChunkRequest, FeedRequest, FeedResponse, FeedWait } from '../hosting/feeds/feed-reads.ts';
import {
  createGroup,
  findGroup,
  type GroupLookup,
  type NewGroup,
  readRolledBack,
  storeInviteKeys,
} from './backend-calls.ts';
import { enableAccounts, join } from './join-call.ts';
import { enableErasure, type ErasureProgress, type ErasureRequest, finishErasure } from './erase-call.ts';
import { keep } from './keep-call.ts';
import type { NamespaceServer } from './namespace-server.ts';
import type { PageRequest, PageResponse } from './page-requests.ts';

/** The argument and the result of each call. */
interface OwnerCalls {
  /** Registers a page's group. */
  readonly keep: [PageRequest, PageResponse];
  /** Admits a page's device to the backend's group, as the user of its account. */
  readonly join: [PageRequest, PageResponse];
  /** Ends the connections of a user. */
  readonly disconnect: [user: string, unknown];
  /** Enables accounts in a backend's group, unless it has them or lacks access control. */
  readonly enableAccounts: [GroupId, unknown];
  /** The steps of `users.erase` before and after its entry. */
  readonly enableErasure: [GroupId, ErasureProgress];
  readonly finishErasure: [ErasureRequest, ErasureProgress];
  /** The calls of a change feed. See `FeedReads`. */
  readonly readFeed: [FeedRequest, FeedResponse];
  readonly readFeedSnapshot: [FeedChunkRequest, Uint8Array | null];
  readonly awaitFeed: [FeedWait, unknown];
  readonly registerFeed: [FeedSelector, unknown];
  readonly removeFeed: [FeedSelector, boolean];
  /** Looks up a group for a backend: the one with this id, or with null the namespace's only group. */
  readonly findGroup: [id: GroupId | null, GroupLookup];
  /** Looks up a group together with the content of its rolled-back store. */
  readonly readRolledBack: [GroupId, GroupLookup];
  /** Stores a backend's new group, unless the namespace has a group or another host key. */
  readonly createGroup: [NewGroup, isCreated: boolean];
  /** Persists the keys of a backend's new invites. */
  readonly storeInviteKeys: [{ readonly group: GroupId; readonly keys: InviteKeys }, unknown];
  /** The calls with which a backend supplies a snapshot. See `SnapshotIntake`. */
  readonly reserveSnapshot: [GroupId, isReserved: boolean];
  readonly storeSnapshot: [SuppliedSnapshot, unknown];
  /** Reports that a backend's write is waiting, which starts the recovery of a group that awaits one. */
  readonly requestRecovery: [GroupId, unknown];
  /** Force-recovers a group, and returns the report. */
  readonly recover: [group: string, report: string];
  /** Restores a backup file. */
  readonly restore: [path: string, RestoreResult];
  /** Restores the namespace's own backup folder. */
  readonly restoreFolder: [path: string, FolderOutcome];
  /** Deletes a group, or all groups of the namespace. */
  readonly delete: [group: GroupId | null, DeleteResult];
  /** Makes the backups that are due, and deletes the expired groups. */
  readonly maintain: [null, null];
}

export type CallKind = keyof OwnerCalls;
export type CallArgument<Kind extends CallKind> = OwnerCalls[Kind][0];
export type CallResult<Kind extends CallKind> = OwnerCalls[Kind][1];

/** Sends calls to the owner of a namespace, wherever that is. */
export interface OwnerCaller {
  call<Kind extends CallKind>(name: string, kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>>;
}

const handlers: {
  readonly [Kind in CallKind]: (server: NamespaceServer, argument: CallArgument<Kind>) => Promise<CallResult<Kind>>;
} = {
  keep: ({ core }, argument) => keep(core, argument),
  join: ({ core, name }, request) => join(core.deps, name, request),
  disconnect: ({ core }, user) => {
    core.deps.connections.disconnect(user);
    return Promise.resolve(null);
  },
  enableAccounts: ({ core }, group) => enableAccounts(core.deps, group),
  enableErasure: ({ core }, group) => enableErasure(core.deps, group),
  finishErasure: ({ core }, request) => finishErasure(core.deps, request),
  readFeed: ({ core }, request) => core.feeds.read(request),
  readFeedSnapshot: ({ core }, request) => core.feeds.readSnapshot(request),
  awaitFeed: ({ core }, request) => core.feeds.wait(request),
  registerFeed: ({ core }, request) => registerFeed(core, request),
  removeFeed: ({ core }, request) => removeFeed(core, request),
  findGroup: ({ core }, id) => findGroup(core.deps, id),
  readRolledBack: ({ core }, id) => readRolledBack(core.deps, id),
  createGroup: ({ core }, group) => createGroup(core.deps, group),
  storeInviteKeys: ({ core }, { group, keys }) => storeInviteKeys(core.deps, group, keys),
  reserveSnapshot: ({ core }, group) => Promise.resolve(core.deps.groups.loaded(group)?.intake.reserve() === true),
  storeSnapshot: async ({ core }, supplied) => core.deps.groups.loaded(supplied.group)?.intake.store(supplied),
  requestRecovery: ({ core }, group) => {
    core.deps.groups.requestRecovery(group);
    return Promise.resolve(null);
  },
  recover: (server, group) => server.replaceLogs((core) => core.recover(group)),
  restore: (server, path) => server.replaceLogs((core) => core.restore(path)),
  restoreFolder: (server, path) => server.replaceLogs((core) => core.restoreFolder(path)),
  delete: ({ core }, group) => deleteGroups(core, group),
  maintain: ({ core }) => core.maintain().then(() => null),
};

/** The calls that run for many namespaces in a row. They do not keep a namespace open after they have ended. */
const bulkCalls: ReadonlySet<CallKind> = new Set(['maintain', 'restoreFolder', 'delete'] as const);

/** Returns how a call uses its namespace. */
export function useOptionsOf<Kind extends CallKind>(
  kind: Kind,
  argument: CallArgument<Kind>,
): { readonly isVisit: boolean; readonly restoreFrom?: string } {
  return {
    isVisit: !bulkCalls.has(kind),
    // Access-controlled groups know the namespace by the host key in the folder that it is restored from.
    ...(kind === 'restoreFolder' && { restoreFrom: locateBackupFolder(argument as string).root }),
  };
}

export const isCallKind = (kind: string): boolean => Object.hasOwn(handlers, kind);

export const runCall = <Kind extends CallKind>(
  server: NamespaceServer,
  kind: Kind,
  argument: CallArgument<Kind>,
): Promise<CallResult<Kind>> => handlers[kind](server, argument);

interface FeedSelector {
  /** Null for the namespace's only group; in a removal, for the only one that has such a feed. */
  readonly group: GroupId | null;
  readonly feed: string;
}

async function registerFeed({ deps: { index }, feeds }: ServerCore, { group, feed }: FeedSelector): Promise<void> {
  const id = group ?? index.backendGroup ?? (index.size === 1 ? (await index.all())[0]?.[0] : undefined);
  if (id !== undefined) await feeds.register({ group: id, feed });
}

/**
 * Unregisters a change feed, and returns whether it was registered.
 * @throws RaftError INVALID_ARGUMENT if several groups match
 */
async function removeFeed({ deps, feeds }: ServerCore, { group, feed }: FeedSelector): Promise<boolean> {
  if (group !== null) return feeds.remove({ group, feed });
  const [first, second] = (await deps.index.all()).filter(([, entry]) => entry.feeds?.some(([name]) => name === feed));
  if (second !== undefined) throw invalid(`several groups of this namespace have the feed ${feed}: pass \`id\``);
  return first !== undefined && feeds.remove({ group: first[0], feed });
}
