/**
 * Everything that `flotilla serve` does apart from HTTP: it hosts groups, backs them up, restores and recovers them.
 * The clock, the disk and the sockets are injected, so the same code runs in Node, at the edge and in the simulation.
 */
import type { Clock } from '../../clock.ts';
import type { Host } from '../../host/host.ts';
import type { DecodedInvite } from '../../identity/invite.ts';
import type { GroupId } from '../../ids.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import { hostOf } from '../../ids.ts';
import type { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import { socketConnect } from '../../transport/socket/socket-connection.ts';
import { SocketAcceptor } from '../../transport/socket/socket-acceptor.ts';
import type { HostingDeps } from './groups/hosting-context.ts';
import type { LogOnlyGroup } from './groups/leadership.ts';
import type { HostLinks } from '../../node/node-host.ts';
import type { ArrivalQueue } from './connections/arrival-queue.ts';
import { BackupFolder } from './backup/backup-folder.ts';
import { Backups } from './backup/backups.ts';
import { ExpiredNamespace } from './groups/expired-namespace.ts';
import { deleteGroup, finishDeletions } from './groups/group-deletion.ts';
import { EmptyGroupExpiry } from './procedures/empty-group-expiry.ts';
import { GroupExpiry } from './procedures/group-expiry.ts';
import { finishKeyChange } from './procedures/key-change.ts';
import { FeedReads } from './feeds/feed-reads.ts';
import { GroupIndex } from './catalog/group-index.ts';
import { type GroupQuota, GroupRegistration, type KeepRefusal } from './procedures/group-registration.ts';
import { HostedGroups } from './groups/hosted-groups.ts';
import { inferOwner } from './groups/inferred-owner.ts';
import { LoadLimit } from './groups/load-limit.ts';
import { nativeCipher } from './connections/native-cipher.ts';
import { PageConnections } from './connections/page-connections.ts';
import { recoverGroup, recoverLostGroup } from './procedures/recovery.ts';
import { awaitRestore, type FolderOutcome, restore, restoreFolder, type RestoreResult } from './procedures/restore.ts';
import { SentRollbacks } from './procedures/sent-rollbacks.ts';
import type { ServerFiles } from './catalog/server-files.ts';
import { adoptHostKey, backedUpServerKey, storedServerKey, storeServerKey } from './catalog/server-keys.ts';
import type { ServerDeps } from './groups/server-deps.ts';
import { messageOf, type ServerSettings, suggestCommand } from './catalog/server-settings.ts';
import { ServerTopics } from './connections/server-topics.ts';
import type { Readiness } from './groups/readiness.ts';

export interface ServerPlatform {
  readonly clock: Clock;
  /** The server's database. The caller closes it after closing the server. */
  readonly database: LevelDatabase;
  readonly files: ServerFiles;
  /** Opens a host on `database`. */
  openHost(links: HostLinks): Promise<Host>;
  /** The address that pages connect to, without the key. Not called before a page has connected. */
  url(): string;
  /** The server key that a new database gets, if several databases share one. */
  readonly key?: ServerKey;
  /** The limit on groups, if it applies to several databases together. */
  readonly quota?: GroupQuota;
  /** The limit on concurrent loads, if it applies to several databases together. */
  readonly loadLimit?: LoadLimit;
  /** The queue of the pages that connect to this process. Without it, none waits. */
  readonly arrivals?: ArrivalQueue | undefined;
  /** Rejects if another process has taken over the database. Omitted if none can. */
  readonly checkClaim?: (() => Promise<void>) | undefined;
}

/** The problems that make `/readyz` fail. Others are excluded because any client can cause them in its own group. */
const alarms = ['needs-restore', 'group-failed', 'no-majority'] as const;

/** The statuses that make `/readyz` fail, the most serious first. */
export const readinessOrder: readonly Readiness['status'][] = ['not-storing', ...alarms, 'feed-behind'];

export class ServerCore {
  readonly key: ServerKey;
  /** The topic registry. A page's connection uses it through `deps.connections`. */
  readonly topics: ServerTopics;
  /** Accepts the WebSockets that carry the links of pages. */
  readonly acceptor: SocketAcceptor;
  /** The server's components, for the calls of a backend and of an operator. */
  readonly deps: ServerDeps;
  readonly feeds: FeedReads;
  readonly rollbacks: SentRollbacks;
  readonly #registration: GroupRegistration;
  readonly #expiry: GroupExpiry | null;
  readonly #emptyExpiry: EmptyGroupExpiry | null;

  private constructor(deps: ServerDeps, topics: ServerTopics, acceptor: SocketAcceptor, quota?: GroupQuota) {
    const { forgetAfterMs, forgetEmptyAfterMs } = deps.settings;
    this.key = deps.key;
    this.topics = topics;
    this.acceptor = acceptor;
    this.deps = deps;
    this.feeds = new FeedReads(deps);
    this.rollbacks = new SentRollbacks(deps);
    this.#registration = new GroupRegistration(deps, quota);
    this.#expiry = forgetAfterMs === null ? null : new GroupExpiry(deps, forgetAfterMs);
    this.#emptyExpiry = forgetEmptyAfterMs === undefined ? null : new EmptyGroupExpiry(deps, forgetEmptyAfterMs);
    this.#logIndexProblems();
  }

  /**
   * Opens the server on a database, initializing it if it is new.
   * @param keyFolder the backup folder from which a new database takes its keys and its list of groups
   * @throws RaftError INVALID_ARGUMENT if a new database would need a key file that is damaged; STORAGE_FAILED
   */
  static async open(
    platform: ServerPlatform,
    settings: ServerSettings,
    keyFolder: string | null = settings.backups?.directory ?? null,
  ): Promise<ServerCore> {
    const { clock, database, files } = platform;
    const { logProblem, name = '' } = settings;
    const index = await GroupIndex.open(database, Math.floor(clock.wallTime()), (group, { message }) =>
      logProblem(`group ${group}`, message),
    );
    await finishKeyChange(database, index, logProblem);
    const storedKey = await storedServerKey(database);
    const key = storedKey ?? (await initialize(platform, index, keyFolder, name));
    if (storedKey !== null)
      await inferOwner(database, index, name, keyFolder === null ? null : new BackupFolder(files, keyFolder));
    const topics = new ServerTopics({
      checkClaim: platform.checkClaim,
      groupIn: (topic) => index.groupIn(topic),
      load: async (group) => (await groups.load(group)) !== null,
      isClosedToNewGroups: () => index.isBackendName,
      deletedRoomsOf: (topic) => index.tombstones.roomsOf(topic),
    });
    index.onTopicReleased = (topic) => topics.release(topic);
    const acceptor = new SocketAcceptor(() => `${platform.url()}/link`, nativeCipher);
    const host = await platform.openHost({
      openWebSocket: () => topics.connect(),
      connect: socketConnect({ open: refuseToDial, acceptor, webRtc: null }),
      configuration: {},
      // A backend has the server's host key, and connects to nobody else.
      isHidden: (link, group) => {
        const member = link.admissionTo(group)?.member;
        return member !== undefined && hostOf(member) === database.host;
      },
      isOwner: () => index.hasBackendGroup,
      identified: (self) => topics.announce(self, (send) => acceptor.share(send), settings.maxGroupBytes),
    });
    const folder = settings.backups && {
      ...settings.backups,
      folder: new BackupFolder(files, settings.backups.directory),
    };
    const isLazy = name !== '';
    const backups = folder && new Backups({ ...folder, key, clock, database, index, logProblem, isLazy });
    const hosting: HostingDeps = {
      settings,
      clock,
      host,
      database,
      index,
      backups,
      topics,
      connections: new PageConnections(topics, clock, platform.arrivals),
      loadLimit: platform.loadLimit ?? new LoadLimit(),
      url: () => platform.url(),
      recoverLost: (group) => recoverLostGroup(deps, group),
    };
    const groups = new HostedGroups(hosting);
    const deps: ServerDeps = { ...hosting, key, files, expired: new ExpiredNamespace({ ...hosting, groups }), groups };
    database.derivedFields = ['signaling', 'machine', 'usedAt'];
    database.onGroupUpdated = (group, change) => {
      const isRelevant = 'rooms' in change || 'keys' in change || 'generation' in change;
      if (isRelevant) groups.recordChanged(group, change.generation);
    };
    await finishDeletions(deps).catch((error: unknown) => logProblem('deleted groups', messageOf(error)));
    return new ServerCore(deps, topics, acceptor, platform.quota);
  }

  /** The groups that are loaded. */
  get groups(): readonly LogOnlyGroup[] {
    return this.deps.groups.groups;
  }

  /** Registers a group for hosting. Resolves to null on success, or to the refusal. See `GroupRegistration.keep`. */
  keep(invite: DecodedInvite, owner: string | null): Promise<KeepRefusal | null> {
    const { index, settings } = this.deps;
    const register = (): Promise<KeepRefusal | null> => this.#registration.keep(invite, owner);
    if (this.#emptyExpiry === null || index.size < settings.maxGroups) return register();
    return this.#emptyExpiry.makeRoomFor(invite.group).then(register);
  }

  readiness(): Readiness {
    const { groups, index } = this.deps;
    const { awaitedCount, surplusCount } = index;
    const problems = {
      ...groups.problems,
      ...(awaitedCount > 0 && { 'needs-restore': awaitedCount }),
      ...(surplusCount > 0 && { 'surplus-group': surplusCount }),
    };
    return {
      status: groups.storageProblem !== null ? 'not-storing' : (alarms.find((cause) => cause in problems) ?? 'ok'),
      groups: index.size,
      open: groups.groups.length,
      withoutMajority: problems['no-majority'] ?? 0,
      ...(Object.keys(problems).length > 0 && { problems }),
    };
  }

  #logIndexProblems(): void {
    const { index, settings } = this.deps;
    const command = suggestCommand(settings, 'restore', settings.backups?.directory ?? 'BACKUP_FOLDER');
    const advice = `${index.awaitedCount} groups are in the backup folder but not in the data directory. Run: ${command}`;
    settings.logProblem('restore', index.awaitedCount === 0 ? null : advice);
    const served = index.backendGroup ?? 'none of them';
    const surplus = `this namespace belongs to the backend, which gets ${served}, but has further groups. List them, open them by id to save their data, and delete them by id`;
    settings.logProblem('surplus groups', index.surplusCount === 0 ? null : surplus);
  }

  /**
   * `--restore`: restores all groups from a backup folder, or one group from a file.
   * @throws RaftError with the reason why nothing was restored
   */
  restore(path: string): Promise<RestoreResult> {
    return restore(this.deps, path).finally(() => this.#logIndexProblems());
  }

  /** Like `restore` for a folder, with a result that can be combined with those of other namespaces. */
  restoreFolder(path: string): Promise<FolderOutcome> {
    return restoreFolder(this.deps, new BackupFolder(this.deps.files, path)).finally(() => this.#logIndexProblems());
  }

  /**
   * `--delete`: deletes a group, and refuses it from then on.
   * @returns a report for the operator; null if the server does not have the group
   */
  delete(group: GroupId): Promise<string | null> {
    return deleteGroup(this.deps, group).finally(() => this.#logIndexProblems());
  }

  /** Makes the backups that are due and deletes the expired groups, without waiting for their timers. */
  async maintain(): Promise<void> {
    await this.deps.backups?.runPass();
    await this.#expiry?.sweep();
    await this.#emptyExpiry?.sweepIfDue();
  }

  /**
   * `--recover`: forces a group that has lost its quorum to continue with the server as its only voter.
   * @returns a report for the operator
   * @throws RaftError with the reason why it was not recovered
   */
  recover(group: string): Promise<string> {
    return recoverGroup(this.deps, group).finally(() => this.#logIndexProblems());
  }

  /** See `HostedGroups.handOver`. */
  handOver(): Promise<void> {
    return this.deps.groups.handOver();
  }

  /**
   * Unloads all groups, closes the host and stops the backups. The server remains a member of its groups. See
   * `HostedGroups.close`.
   */
  async close(): Promise<void> {
    this.#expiry?.stop();
    this.#emptyExpiry?.stop();
    this.feeds.close();
    this.rollbacks.close();
    // Close the groups first, so that leadership transfers do not wait for a backup that is being written.
    await this.deps.groups.close();
    await this.deps.backups?.close();
    // The database of a hibernating namespace stays open, and must not keep the groups in memory.
    this.deps.database.onGroupUpdated = ignoreUpdate;
  }
}

const ignoreUpdate = (): void => undefined;

/** Initializes a new database and returns its server key. If `folder` has a backup, adopts that server's keys. */
async function initialize(
  { database, files, key: shared }: ServerPlatform,
  index: GroupIndex,
  folder: string | null,
  name: string,
): Promise<ServerKey> {
  const key = folder === null ? null : await backedUpServerKey(files, folder);
  if (folder !== null && key !== null && key.publicKey === (shared ?? key).publicKey) {
    await adoptHostKey(database, files, folder);
    await awaitRestore(new BackupFolder(files, folder), database, index, name);
  }
  // Store the server key last: if the process is killed before this, the next start repeats the steps above.
  const isStoredElsewhere = shared !== undefined && name !== '';
  return storeServerKey(database, shared ?? key, isStoredElsewhere);
}

/** Rejects outgoing WebSocket links. A server only accepts links, so it cannot connect to another server. */
function refuseToDial(): never {
  throw new Error('cannot connect to another server: a server only accepts incoming connections');
}
