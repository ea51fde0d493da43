/**
 * The seam between the base and the optional capabilities in `src/features`. The base calls the hooks of a list of
 * features, and never names one. `features/index.ts` creates the list, and a platform passes it to its `Host`.
 */
import type { NodeId } from '../core/types.ts';
import type { RaftError } from '../errors.ts';
import type { Group, GroupCapabilities } from '../group/group.ts';
import type { GroupStatus } from '../group/status.ts';
import type { Credentials } from '../identity/derived-keys.ts';
import type { Invite } from '../identity/invite.ts';
import type { GroupId, RandomBytes } from '../ids.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import type { GroupChange, GroupRecord } from '../storage/database.ts';
import type { GroupMessage } from '../transport/messages.ts';
import type { AdmissionDenial, Connector, GroupEntry, RefusalNotice } from '../transport/transport.ts';
import type { GroupAttachment } from './group-attachment.ts';
import type { AdmittedLink } from './group-links.ts';
import type { GroupReplica, ReplicaContext } from './group-replica.ts';
import type { OpeningOptions } from './opening-options.ts';
import type { PendingProposals } from './pending-proposals.ts';
import type { GroupPlatform } from './platform.ts';
import type { ReplicaSwitch } from './replica-switch.ts';

/** The host treats states, commands and results as opaque. `OpenGroups` restores their types for the application. */
export type AnyMachine = MachineDefinition<unknown, never, unknown>;
export type AnyGroup = Group<unknown, never, unknown>;

/** What is known about a group before its first replica exists. */
export interface OpeningGroup {
  readonly machine: AnyMachine;
  /** The record at the time of opening. The stored one may have changed since. */
  readonly record: GroupRecord;
  readonly options: OpeningOptions<unknown>;
  readonly credentials: Credentials;
  readonly platform: GroupPlatform;
  readonly connector: Connector;
}

/**
 * What the base offers to the features of one open group. Features are constructed before `group`, `replicas` and
 * `attachment`, so a constructor must not read those three.
 */
export interface FeatureContext extends OpeningGroup {
  /** Identifies this tab in the group. Unlike a member id, it stays the same when the member moves to another tab. */
  readonly tab: NodeId;
  readonly proposals: PendingProposals<unknown>;
  readonly group: AnyGroup;
  readonly replicas: ReplicaSwitch;
  readonly attachment: GroupAttachment;
  /** Opens another group that is stored on this host, with the same machine and options. */
  openAnother(stored: GroupRecord): Promise<{ close(): void }>;
}

/** The messages that the base authenticates and authorizes, but does not handle. */
export type FeatureMessage = Extract<GroupMessage, { kind: 'Presence' | 'Rooms' | 'Secrets' }>;

/** The steps of replacing a replica, in their order. Only a switch to a resynchronizing replica has the first. */
export type SwitchStep = 'store-abandoned' | 'links-transferred' | 'visible';

/** An optional capability of one open group. Hooks run in the order of the list. */
export interface GroupFeature {
  /** Runs when the first replica has started, before the group attaches to the links. */
  start?(): Promise<void> | void;
  /** Runs after the group has attached. The application receives the group when this has resolved. */
  whenReady?(): Promise<void>;
  /** Called when the application opens the group again in this tab, with the options of that call. */
  onOptionsMerged?(options: OpeningOptions<unknown>): void;
  /** Called after each change of the state or status that the application reads. */
  onGroupChanged?(): void;
  /** Called after each change of the member that owns the links. */
  onMemberChanged?(): void;
  /** Returns this feature's fields of `group.status()`. Call `group.changed()` when they change. */
  status?(): Pick<GroupStatus, 'server'>;
  /** Called once, when the group has stopped. The links are still open. */
  close?(reason: RaftError): void;

  /** Returns this feature's part of the admission protocol, at each attach. No two features may set the same field. */
  admission?(): Omit<GroupEntry, 'credentials' | 'signalingUrl' | 'member' | 'findExclusion'>;
  onAttached?(): void;
  onDetached?(): void;
  onSignalingChanged?(): void;
  /** Returns false to ignore a peer, which is then never reported to Raft or to other features. */
  acceptPeer?(peer: AdmittedLink): boolean;
  onPeerConnected?(peer: AdmittedLink): void;
  onPeerDisconnected?(peer: AdmittedLink): void;
  onRefused?(notice: RefusalNotice): void;
  onAdmissionDenied?(denial: AdmissionDenial): void;
  /** Receives every `FeatureMessage` that has passed the base's checks. Returns false if it violates the protocol. */
  onMessage?(message: FeatureMessage, from: AdmittedLink): boolean;

  /** Called when the page enters the back-forward cache. */
  onSuspended?(): void;
  /** Called when the page has returned from the back-forward cache, and the group has attached again. */
  onResumed?(): void;
  onSwitch?(step: SwitchStep): void;
  /** Called when another tab has taken the store. Returns true if the group continues without it. */
  onStoreLost?(): boolean;
  /** Called when the group has removed this browser. Resolves to true if the browser rejoins. */
  onRemoved?(replica: GroupReplica): Promise<boolean>;
  /**
   * Inspects the stored record before this tab runs the stored member. Returns true if that member must be replaced.
   * @throws RaftError if the group cannot continue in this tab
   */
  isStoreStale?(stored: GroupRecord): boolean;
  /** Replaces the stale member in the store, after `current` has replicated the group's confirmed state. */
  replaceStaleStore?(current: GroupReplica): Promise<void>;
}

/** The features of one open group. */
export interface FeatureSet {
  readonly list: readonly GroupFeature[];
  /** The implementations of the corresponding members of `Group`. */
  readonly capabilities: GroupCapabilities<unknown>;
  readonly createPolicy: ReplicaContext['createPolicy'];
}

/** The features of a group whose code has been loaded. */
export interface LoadedFeatures {
  /** Whether this browser signs its commands, so that its session ids must name its device. */
  readonly signsCommands: boolean;
  create(context: FeatureContext): FeatureSet;
}

/** How an invite changes what a host has stored about a group. */
export interface InviteEffect {
  /** Whether the stored member is deleted, so that the host joins under a new member id. */
  readonly discardsMember: boolean;
  readonly change: GroupChange;
}

/** All features, as a host uses them. */
export interface Features {
  /** Returns the fields that features add to the record of a group that is being created. */
  prepareNewGroup(machine: AnyMachine, group: GroupId, random: RandomBytes): Promise<GroupChange>;
  /** @param stored the host's record of the invite's group, or null if it has none */
  applyInvite(invite: Invite, stored: GroupRecord | null): InviteEffect;
  load(opening: OpeningGroup): Promise<LoadedFeatures>;
}
