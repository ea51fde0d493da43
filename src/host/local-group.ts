/**
 * One group that is open on this host, created by `OpenGroups`. It owns the `Group` object, presence and pending
 * commands, which outlive the replicas behind them (see `Takeovers`), and attaches the group to the host's links.
 */
import { invalid } from '../arguments.ts';
import { isMember } from '../core/configuration.ts';
import { seededRandom } from '../core/random.ts';
import type { NodeId } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { Group } from '../group/group.ts';
import { checkMayRecover } from '../group/replica.ts';
import { describeGroup, type ServerStatus } from '../group/status.ts';
import { accessKindOf, type Credentials, deriveCredentials, isAccessSecret } from '../identity/derived-keys.ts';
import { type HostIdentity, type HostSigner, hostSigner } from '../identity/host-keys.ts';
import type { Generation } from '../identity/group-generation.ts';
import { encodeInvite, serverKeyOf } from '../identity/invite.ts';
import type { RoomKey } from '../identity/room-name.ts';
import { haveSameHost, roomMember } from '../ids.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import { statelessMachine } from '../machine/stateless-machine.ts';
import { anyVersion } from '../machine/log-command.ts';
import { definePresence, type PresenceDefinition } from '../group/presence.ts';
import { DeferredPresence } from '../features/presence/member-presence.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { GroupRecord } from '../storage/database.ts';
import type {
  ExclusionReason,
  GroupListener,
  PeerLink,
  RefusalNotice,
  SignalingState,
  SignalingStatus,
  AdmissionDenial,
} from '../transport/transport.ts';

import type { GroupGenerations } from '../features/recovery/group-generations.ts';
import type { GroupReplica, ReplicaContext } from './group-replica.ts';
import type { NetworkModule } from './network-module.ts';
import { memberOptions, type OpeningOptions } from './opening-options.ts';
import type { PeopleAccess } from '../features/access-control/people-access.ts';
import { type GroupPlatform, randomOf } from './platform.ts';
import type { InviteTerms } from '../features/access-control/operations.ts';
import type { GroupRooms } from '../features/rooms/group-rooms.ts';
import { loadMember, newSecondaryReplica, newReplicaId, type StoredReplica } from './stored-member.ts';
import { PendingProposals } from './pending-proposals.ts';
import { type OpenedRecord, Takeovers } from './replica-switch.ts';

interface LocalGroupInit<State, Command, Result, Value> extends OpenedRecord {
  readonly machine: MachineDefinition<State, Command, Result>;
  readonly options: OpeningOptions<Value>;
  readonly platform: GroupPlatform;
  readonly storageUse: () => StorageUse | null;
  /** Opens another group that is stored on this host, using the same machine. */
  readonly openAnother: (stored: GroupRecord) => Promise<{ close(): void }>;
}

/** The lazily loaded code and keys that only access-controlled groups need. */
interface AccessControlModule {
  readonly PeopleAccess: typeof PeopleAccess;
  readonly browser: HostSigner;
  readonly firstInvites: readonly InviteTerms[];
}

export class LocalGroup<State, Command, Result, Value> implements GroupListener {
  readonly group: Group<State, Command, Result, Value>;
  readonly #init: LocalGroupInit<State, Command, Result, Value>;
  readonly #credentials: Credentials;
  readonly #proposals: PendingProposals<Result>;
  readonly #presence: DeferredPresence;
  readonly #replicas: Takeovers<State, Command, Result>;
  /** Access control. Null for a machine without `may`, whose group admits anyone who knows its secret. */
  readonly #people: PeopleAccess | null;
  /** Handles forced recovery. Null until the network chunk is loaded. */
  #generations: GroupGenerations | null = null;
  /** Advertises the group in its rooms. Null until the network chunk is loaded, and with read-only access. */
  #rooms: GroupRooms | null = null;
  #signaling: SignalingStatus = { signaling: 'connecting' };
  /** The `server` field of the status. Omitted if the group has no server address, or our access is read-only. */
  #server: { readonly server?: ServerStatus } = {};
  #wasServerLinked = false;
  #cancelRegistration: () => void = () => undefined;
  /** Detaches the group from the host's links. Null while the group is not attached. */
  #detach: (() => void) | null = null;

  private constructor(
    init: LocalGroupInit<State, Command, Result, Value>,
    credentials: Credentials,
    context: Omit<ReplicaContext<State, Command, Result>, 'people'>,
    proposals: PendingProposals<Result>,
    stored: StoredReplica,
    loaded: AccessControlModule | null,
  ) {
    const { machine, record, options, platform, connector, storageUse } = init;
    const { clock, shared, networkModule: linkedCode, database, proposed } = platform;
    const { presence: presenceDefinition = definePresence() as PresenceDefinition<Value> } = options;
    const people =
      loaded &&
      new loaded.PeopleAccess({
        ...loaded,
        record,
        credentials,
        platform,
        connector,
        hasMay: machine.hasPeople !== undefined,
        generation: () => this.#generation,
        networked: () => this.networked as unknown as GroupReplica<unknown, never, unknown>,
      });
    this.#people = people;
    const presence = new DeferredPresence({
      // A tab has its own presence id, which stays the same when the member moves to another tab.
      id: shared === undefined ? stored.record.member : newReplicaId(platform),
      clock,
      timing: presenceDefinition,
      send: (message) => this.networked.connections?.links.sendPresence(message) ?? false,
      exchange: () => linkedCode.current?.PresenceExchange ?? null,
    });
    this.#init = init;
    this.#credentials = credentials;
    this.#proposals = proposals;
    this.#presence = presence;
    this.#replicas = new Takeovers(
      {
        ...init,
        context: { ...context, people: people && (() => people.forMember()) },
        proposals,
        group: () => this.group,
        generation: () => this.#generation,
        listener: {
          presence,
          roomsReceived: (rooms) => this.#rooms?.merge(rooms),
          secretsReceived: (secrets) => this.#people?.receiveSecrets(secrets),
          requestReadmission: () => {
            if (this.#detach === null) return;
            this.detach();
            this.networked.connections?.drop();
            this.attach();
          },
        },
        networkedChanged: () => this.#people?.reconcile(),
        removed: people && (() => people.recordRemoval()),
        ended: () => {
          people?.close();
          init.ended();
        },
      },
      stored,
    );
    this.group = new Group({
      id: record.group,
      invite: () => people?.newestLink(false) ?? encodeInvite(record),
      readOnlyInvite: () => people?.newestLink(true) ?? encodeInvite({ ...record, access: credentials.readOnlyAccess }),
      clock,
      machine,
      replica: this.networked,
      presence,
      presenceDefinition,
      people: machine.hasPeople === undefined ? null : (people?.forGroup() ?? null),
      actions: {
        signaling: () => ({ ...this.#signaling, ...this.#server }),
        storageUse,
        proposed,
        diagnose: () => connector.diagnose(record.group),
        rename: (name) => database.updateGroup(record.group, { name }),
        setFindable: async (isFindable) => {
          await platform.networkModule.load();
          await this.#rooms?.setOpen(isFindable);
        },
        recover: () => this.#recover(),
      },
    });
    this.#watchOutbox();
    const isFull = accessKindOf(record.access) === 'full';
    if (isFull && serverKeyOf(record.signaling) !== null) this.#server = { server: { isKept: false, problem: null } };
    if (linkedCode.current === null) void linkedCode.whenLoaded.then((code) => this.#networkLoaded(code));
    else this.#networkLoaded(linkedCode.current);
  }

  /** The generation of the group that this tab currently belongs to. */
  get #generation(): Generation {
    return this.#generations?.current ?? this.#init.record.generation ?? [];
  }

  /**
   * Registers the group with its server. Repeated when the page reconnects or loses its link to the server, which may
   * have lost the group or stopped hosting it.
   */
  async #registerWithServer(): Promise<void> {
    const { record, platform } = this.#init;
    if (this.#server.server === undefined || this.#signaling.signaling !== 'connected') return;
    if (this.#server.server.isKept && this.#isServerLinked) return;
    const { registerWithServer } = await import('../features/server/server-registration.ts');
    const changed = (server: ServerStatus): void => {
      this.#server = { server };
      this.group.changed();
    };
    const given = (await this.#people?.forServer()) ?? this.group.invite;
    this.#cancelRegistration();
    if (this.#detach === null) return;
    if (typeof given === 'string') {
      const { signaling } = record;
      const key = serverKeyOf(signaling) ?? '';
      this.#cancelRegistration = registerWithServer(signaling ?? '', key, given, platform.clock, changed);
    } else {
      changed(given);
    }
  }

  get #isServerLinked(): boolean {
    return [...(this.networked.connections?.links ?? [])].some(
      ({ admission }) => admission.machineVersion === anyVersion,
    );
  }

  /** Repeats the registration when the link to the server closes, or when it opens after a failed registration. */
  #reconcileServerLink(): void {
    if (this.#server.server === undefined || this.#wasServerLinked === this.#isServerLinked) return;
    this.#wasServerLinked = !this.#wasServerLinked;
    if (!this.#wasServerLinked || this.#server.server.problem !== null)
      this.#registerWithServer().catch(() => undefined);
  }

  /**
   * Sets up forced recovery and room advertising when the network chunk has loaded. Neither is needed without peers.
   */
  #networkLoaded(code: Pick<NetworkModule, 'GroupGenerations' | 'GroupRooms'>): void {
    const { record, platform, connector, openAnother } = this.#init;
    const { clock, database, shared } = platform;
    const { group, access, signaling, rooms = [], generation } = record;
    const stores = { database, areShared: shared !== undefined, random: randomOf(platform) };
    this.#generations = new code.GroupGenerations(stores, this, this.#replicas, this.#people, generation);
    if (accessKindOf(access) !== 'full') return;
    this.#rooms = new code.GroupRooms(
      {
        offer: { group, access, signaling },
        describe: () => describeGroup(this.group),
        invites: this.#people?.gate ? this.#people : null,
        connector,
        clock,
        member: roomMember(database.host),
        save: (all) => database.updateGroup(group, { rooms: all }),
        broadcast: (all) => this.networked.connections?.sendRooms(all) ?? false,
        conflictsWith: (other, groups) => this.group.conflictsWith(other, groups),
        database,
        open: openAnother,
      },
      rooms,
    );
    if (this.#detach !== null) this.#rooms.enter();
  }

  /** Records that the group was found or created in a room. Other members are notified, and also advertise it there. */
  foundIn({ id, access }: RoomKey): void {
    const learn = (): void => this.#rooms?.merge([{ id, access, changes: 0 }]);
    if (this.#rooms === null) void this.#init.platform.networkModule.whenLoaded.then(learn);
    else learn();
  }

  /**
   * Loads the group: as the browser's persistent member if this tab holds the lock, otherwise as an in-memory replica.
   * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED, INVALID_ARGUMENT for a machine that cannot start
   */
  static async create<State, Command, Result, Value>(
    init: LocalGroupInit<State, Command, Result, Value>,
  ): Promise<LocalGroup<State, Command, Result, Value>> {
    const { machine, record, lock, platform, options } = init;
    if (!isAccessSecret(record.access)) {
      throw new RaftError('STORAGE_CORRUPT', 'the stored group has no secret: rejoin with an invite');
    }
    const credentials = await deriveCredentials(record.group, record.access);
    // A store known to be a clone must never act as a member (I3), so only read it into an in-memory replica.
    const startsInMemory = lock === null || record.isCopy === true;
    const stored = await (startsInMemory ? newSecondaryReplica(platform, record) : loadMember(platform, record));
    let proposals: PendingProposals<Result> | null = null;
    try {
      const [first = 0, second = 0, third = 0] = new Uint32Array(randomOf(platform)(12).buffer);
      const random = seededRandom(first, second, third);
      const people = await loadAccessControl(machine, platform.database, record, credentials);
      const device = people && platform.database.host;
      proposals = await PendingProposals.open<Result>(platform, record.group, options, random, stored.storage, device);
      return new LocalGroup(init, credentials, { machine, options, platform, random }, proposals, stored, people);
    } catch (error) {
      stored.storage.close();
      proposals?.close();
      throw error;
    }
  }

  /**
   * Waits for the replica to start and attaches the group to the links. Resolves when the state can be read.
   * @throws RaftError the reason why the replica stopped
   */
  async start(): Promise<void> {
    const { record, platform } = this.#init;
    await this.networked.ready;
    await this.#people?.restore();
    this.#replicas.checkOpen();
    // This applies to a secondary tab too: it would serve the outdated log to other replicas as committed (I3).
    if (this.networked.record.isCopy === true) await this.#replicas.resyncFromScratch();
    this.attach();
    await this.#replicas.whenVisible();
    // Ignore a failed write: `usedAt` only serves to list groups and clean up unused ones.
    const usedAt = Math.floor(platform.clock.wallTime());
    platform.database.updateGroup(record.group, { usedAt }).catch(() => undefined);
  }

  /** The replica that currently owns the group's links. */
  get networked(): GroupReplica<State, Command, Result> {
    return this.#replicas.networked;
  }

  /**
   * Attaches the group to the host's links and advertises it in its rooms. Does nothing if it is already attached,
   * suspended or stopped.
   */
  attach(): void {
    const { record, connector, machine } = this.#init;
    const people = this.#people;
    if (this.#detach !== null || this.#replicas.isSuspended || this.#replicas.isStopped()) return;
    this.#detach = connector.join(
      {
        credentials: this.#credentials,
        signalingUrl: record.signaling,
        member: this.networked.member.id,
        tab: this.#presence.id,
        machineVersion: machine.version,
        findExclusion: (_host, id) => this.findExclusion(id),
        watermark: () => this.networked.connections?.watermark ?? null,
        watermarkOf: (member) => this.networked.watermarkOf(member),
        generation: this.#generation,
        onOtherGeneration: (theirs, kind, host) =>
          this.#generations?.onOtherGeneration(theirs, kind, host) ?? Promise.resolve(false),
        ...(people && {
          gate: () => people.gate,
          rendezvous: () => people.rendezvous,
          accessOf: (browser) => people.accessOf(browser),
        }),
      },
      this,
    );
    this.#rooms?.enter();
  }

  detach(): void {
    this.#cancelRegistration();
    this.#rooms?.leave();
    this.#detach?.();
    this.#detach = null;
  }

  findExclusion(member: NodeId): ExclusionReason | null {
    return this.networked.connections?.access.findExclusion(member) ?? null;
  }

  peerConnected(link: PeerLink): void {
    this.networked.connections?.connected(link);
    this.#reconcileServerLink();
    this.#people?.reconcile();
    if (this.#rooms !== null && this.#rooms.all.length > 0)
      this.networked.connections?.sendRooms(this.#rooms.all, link);
    const { record, machine } = this.#init;
    const { member, machineVersion = 0 } = link.admissionTo(record.group) ?? {};
    if (member !== undefined && haveSameHost(member, this.networked.member.id))
      void this.#replicas.reconcileDurability();
    // The tab with the newest machine version should be the primary, because older code can neither lead nor apply
    // commands after the group is upgraded.
    const isNewer = member !== undefined && machineVersion > machine.version && machineVersion !== anyVersion;
    if (!isNewer || !this.#replicas.isPrimary()) return;
    const { id, configuration } = this.networked.member;
    // A peer with our host key that is in the configuration is a cloned profile, not a tab that could take over.
    if (haveSameHost(member, id) && !isMember(configuration, member)) this.#replicas.becomeSecondary(true);
  }

  peerDisconnected(link: PeerLink): void {
    this.networked.connections?.disconnected(link);
    this.#reconcileServerLink();
    // The peer may have been a tab of this browser that left commands in its outbox.
    void this.#replicas.pollOutboxes();
  }

  refused(notice: RefusalNotice): void {
    this.#generations?.refused(notice);
    this.networked.connections?.refused(notice);
  }

  admissionDenied(why: AdmissionDenial): void {
    this.#generations?.admissionDenied(why);
    this.networked.connections?.access.admissionDenied(why);
  }

  signalingChanged(signaling: SignalingState, signalingProblem?: string): void {
    this.#signaling = { signaling, signalingProblem };
    this.group.changed();
    this.#registerWithServer().catch(() => undefined);
  }

  /**
   * Merges the options of a further call that opens this group.
   * @throws RaftError WRONG_MACHINE; INVALID_ARGUMENT if an option differs and cannot change while the group is open
   */
  async mergeOptions(
    machine: MachineDefinition<State, Command, Result>,
    options: OpeningOptions<Value>,
  ): Promise<void> {
    const { machine: own, options: first } = this.#init;
    if (machine.name !== own.name || machine.version !== own.version) {
      const [open, given] = [own, machine].map(({ name, version }) => `${name}, version ${version}`);
      throw new RaftError('WRONG_MACHINE', `the group is open here with the machine ${open}, not ${given}`);
    }
    const [before, wanted] = [first, options].map((each) => JSON.stringify(memberOptions(each, 'full').autopilot));
    if (options.autopilot !== undefined && before !== wanted) {
      throw invalid('the group is already open with a different `autopilot`: pass the same value');
    }
    await this.#proposals.mergeOptions(options);
    this.#watchOutbox();
    if (options.presence !== undefined) this.group.alsoFit(options.presence);
  }

  #watchOutbox(): void {
    this.#proposals.whenLost((reason) => this.#replicas.visible.stop(reason));
  }

  /** Suspends the group when the page enters the back-forward cache. See `Host.pause`. */
  pause(): void {
    if (this.#replicas.isStopped() || this.#replicas.isSuspended) return;
    this.#replicas.pause();
    this.detach();
    this.networked.connections?.drop();
    this.#proposals.pause();
  }

  resume(): void {
    this.#replicas.resume(async () => {
      await this.#proposals.resume();
      this.#watchOutbox();
      if (this.#replicas.isStopped()) this.#proposals.close();
      this.attach();
    });
  }

  async #recover(): Promise<void> {
    if (!this.#replicas.isPrimary()) {
      // Only the primary tab may modify the store, so preempt the lock first.
      await this.#replicas.preempt();
      checkMayRecover(this.networked);
    }
    await this.#init.platform.networkModule.load();
    await this.#generations?.forceRecover();
  }
}

/** Loads the access-control code for a machine that defines `may`, or for a log-only member. Otherwise returns null. */
async function loadAccessControl(
  machine: Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'hasPeople'>,
  database: HostIdentity,
  record: GroupRecord,
  credentials: Credentials,
): Promise<AccessControlModule | null> {
  if (machine.hasPeople === undefined && machine.name !== statelessMachine.name) return null;
  const { PeopleAccess, firstInvites } = await import('../features/access-control/people-access.ts');
  return {
    PeopleAccess,
    browser: await hostSigner(database),
    firstInvites: await firstInvites(record, credentials),
  };
}
