/**
 * Resolves a room name to its group, and opens the group. The first host in a room may create the group, which
 * `GroupRooms` then advertises. Two groups under one name are reported as a conflict, and never merged.
 */
import { RaftError, type RoomGroup } from '../../errors.ts';
import { aborted } from '../../group/calls.ts';
import type { AnyGroup } from '../../host/feature.ts';
import { describeCause } from '../../group/cause-sentences.ts';
import type { Cause, Connectivity } from '../../group/cause.ts';
import { connectionCause } from '../../group/find-cause.ts';
import { type GroupStatus, signalingStatus, type WaitingListener } from '../../group/status.ts';
import type { DecodedInvite } from '../../identity/invite.ts';
import type { RoomKey } from '../../identity/group-room.ts';
import type { GroupId } from '../../ids.ts';
import type { GroupRecord } from '../../storage/database.ts';
import { insecureAddressProblem, type RoomOffer } from '../../transport/transport.ts';
import { type RoomDiscovery, type RoomDiscoveryInit, type RoomVisitor, roomOf } from './room-discovery.ts';
import { describeGroup } from './describe-group.ts';

/**
 * Returns the arguments of the `waiting` callback during a room search.
 * @param joining the status of the room's group, once it has been found
 * @param isVacant whether to report that the room has no group
 */
export function roomProgress(
  connectivity: Connectivity,
  present: number,
  joining?: GroupStatus,
  isVacant = false,
): Parameters<WaitingListener> {
  const cause = joining?.cause ?? connectionCause(connectivity);
  const searching: Cause = isVacant
    ? { kind: 'no-members-online', isLocalOnly: connectivity.signaling === 'none', noSuchRoom: true }
    : { kind: 'connecting', to: 'room' };
  const shown = cause ?? searching;
  return [{ present, ...signalingStatus(connectivity), reason: joining?.noLeader ?? describeCause(shown, 0) }, shown];
}

export interface RoomRequest {
  /** The address of the signaling server, or null if the room is limited to the tabs of this browser. */
  readonly signaling: string | null;
  /** The id of the group to open if the room has several, or null to accept any. */
  readonly wanted: GroupId | null;
  /** Whether to wait for another host's group instead of creating one. */
  readonly isJoinOnly?: boolean;
  /** Whether to fail where the search would create a group. */
  readonly failsIfVacant?: boolean;
  /**
   * Returns the key for the normalized room name, which undoes a phone keyboard's automatic changes. Omitted if the
   * name is already normalized. The search continues in that room only if no group exists under the exact name.
   */
  readonly meant?: () => Promise<RoomKey>;
  /** Reports the progress of the search after each change, until the group is open. */
  readonly waiting?: WaitingListener;
  readonly signal?: AbortSignal;
  /** Delays the creation of a group until it resolves. */
  readonly beforeCreate?: () => Promise<void>;
}

export interface RoomInit extends RoomRequest, RoomDiscoveryInit, Pick<RoomVisitor, 'options'> {
  /** Returns the records of this host's stored groups that belong to this room. */
  readonly stored: () => Promise<readonly GroupRecord[]>;
  readonly open: (record: GroupRecord) => Promise<AnyGroup>;
  readonly create: () => Promise<AnyGroup>;
  readonly join: (invite: DecodedInvite) => Promise<AnyGroup>;
  /** Called once, when the search has ended. */
  readonly left: () => void;
}

interface RoomWaiter {
  resolve(group: AnyGroup): void;
  reject(error: unknown): void;
}

/**
 * How long a search waits for the offer of a second group that a peer has reported. The wait is limited, because that
 * group's hosts may have left or be unreachable.
 */
const rivalTimeoutMs = 10_000;

export class Room {
  readonly place: Pick<GroupRecord, 'signaling' | 'room'>;
  readonly #init: RoomInit;
  #discovery: RoomDiscovery | null = null;
  #leave: () => void = () => undefined;
  /**
   * The group that was opened for this room, or null. `enter` resolves only after the group has accepted our member.
   */
  #group: AnyGroup | null = null;
  #entering: RoomWaiter | null = null;
  isOver = false;
  #isBusy = false;
  #hasUpdate = false;
  #cancelRivalTimeout: (() => void) | null = null;
  #ignoresRival = false;
  /** Whether a join-only search has continued under the normalized name, whose search reports the progress. */
  #isDelegated = false;

  constructor(init: RoomInit) {
    this.#init = init;
    this.place = { signaling: init.signaling, room: init.key.id };
  }

  /**
   * Searches the room, and resolves with its group when our member is running.
   * @throws RaftError ROOM_CONFLICT, ABORTED, CLOSED, BANNED, REMOVED; NOT_SUPPORTED if the browser refuses the
   *   signaling address; and any error from opening or joining
   */
  async enter(): Promise<AnyGroup> {
    const { signal } = this.#init;
    const { promise: outcome, resolve, reject } = Promise.withResolvers<AnyGroup>();
    this.#entering = { resolve, reject };
    const onAbort = (): void => {
      // The outcome is unknown, because a member may already be stored. The next call reuses it.
      if (signal !== undefined) this.end(aborted(signal, 'unknown'));
    };
    signal?.addEventListener('abort', onAbort);
    if (signal?.aborted === true) this.end(aborted(signal, 'not-done'));
    else this.#attempt(() => this.#start());
    try {
      return await outcome;
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Aborts the search, so that `enter` rejects with `reason`. */
  end(reason: unknown): void {
    const entering = this.#entering;
    if (!this.#finish()) return;
    entering?.reject(reason);
    // Close the group but keep its member, which may already have been accepted. The next call reuses it.
    this.#group?.close();
  }

  /** Marks the search as finished and leaves the room. Returns false if it had already finished. */
  #finish(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.#entering = null;
    this.#cancelRivalTimeout?.();
    this.#leave();
    this.#init.left();
    return true;
  }

  /** Leaves the room while the page is in the back-forward cache. See `Host.pause`. */
  pause(): void {
    this.#leave();
    this.#discovery = null;
  }

  resume(): void {
    if (this.isOver || this.#discovery !== null) return;
    const { signaling, options, isJoinOnly = false } = this.#init;
    const discovery = roomOf(this.#init);
    this.#discovery = discovery;
    this.#leave = discovery.visit({
      signaling,
      options,
      offer: null,
      isJoinOnly,
      changed: () => this.#changed(),
    });
  }

  /** Runs an asynchronous step of the search. An error in it rejects `enter`. */
  #attempt(act: () => Promise<void>): void {
    act().catch((error: unknown) => this.end(error));
  }

  async #start(): Promise<void> {
    await this.#openStored();
    const { signaling, connector } = this.#init;
    // A room that is not stored here can never be found if the browser refuses the signaling address.
    if (this.#group === null && signaling !== null && connector.reach.refuses?.(signaling) === true) {
      throw new RaftError('NOT_SUPPORTED', insecureAddressProblem);
    }
    this.resume();
  }

  /**
   * Opens this host's stored group for the room, if any. Prefers a group that has accepted our member, and throws
   * ROOM_CONFLICT if several have.
   */
  async #openStored(): Promise<void> {
    const { stored, wanted, open } = this.#init;
    const groups: AnyGroup[] = [];
    for (const record of await stored()) {
      if (!this.isOver && (wanted === null || record.group === wanted)) groups.push(await open(record));
    }
    const accepted = groups.filter(isRunning);
    const [group = groups[0], another] = accepted;
    const described = another === undefined ? [] : accepted.map(describeGroup);
    for (const other of groups) if (other !== group || another !== undefined) other.close();
    if (another !== undefined)
      throw conflict(
        accepted.map(({ id }) => id),
        described,
      );
    if (group !== undefined) this.#watchGroup(group);
  }

  /** Reports progress and re-evaluates the search when peers, offers, signaling or the bootstrap token have changed. */
  #changed(): void {
    if (this.isOver || this.#discovery === null) return;
    this.#reportProgress();
    this.#hasUpdate = true;
    if (!this.#isBusy) this.#attempt(() => this.#act());
  }

  #reportProgress(): void {
    const { waiting, clock, connector, isJoinOnly = false, meant } = this.#init;
    if (waiting === undefined || this.isOver || this.#isDelegated || this.#discovery === null) return;
    const { others, signaling, problem } = this.#discovery;
    const connectivity = {
      signaling,
      problem,
      isOffline: connector.reach.isOffline?.(),
      webRtc: connector.reach.health?.problems,
    };
    const isVacant = isJoinOnly && meant === undefined && this.#group === null && this.#discovery.isVacant;
    const progress = roomProgress(connectivity, others + 1, this.#group?.status(), isVacant);
    // Defer the application's callback, so that an exception in it cannot interrupt the search.
    clock.defer(() => waiting(...progress));
  }

  /** Runs `#step` repeatedly until no unprocessed change remains or the search ends. */
  async #act(): Promise<void> {
    this.#isBusy = true;
    try {
      while (this.#hasUpdate && this.#isWaiting()) {
        this.#hasUpdate = false;
        await this.#step();
      }
    } finally {
      this.#isBusy = false;
    }
  }

  /**
   * Returns whether the search is still active. It is a method so that TypeScript does not narrow it across `await`.
   */
  #isWaiting(): boolean {
    return !this.isOver && this.#entering !== null;
  }

  /** Whether the search may stop waiting for an offer, to create a group or to try the normalized name. */
  get #mayBootstrap(): boolean {
    const { isJoinOnly = false, meant } = this.#init;
    const discovery = this.#discovery;
    if (discovery === null) return false;
    if (!isJoinOnly) return discovery.mayBootstrap;
    // Two visitors that cannot reach each other must not keep each other under the exact name.
    return meant !== undefined && (discovery.isVacant || discovery.problem === 'peers-unreachable');
  }

  async #step(): Promise<void> {
    const { create, join, wanted, meant } = this.#init;
    // Another call on this host may have created the group, and no peer need offer it.
    if (this.#group === null && this.#discovery?.isAdvertising === true) await this.#openStored();
    if (!this.#isWaiting()) return;
    const offers = this.#discovery?.offers ?? [];
    const mayBootstrap = this.#mayBootstrap;
    const isElsewhere = meant !== undefined;
    const joining = this.#group?.id ?? null;
    const ignoresRival = this.#ignoresRival;
    const choice = chooseGroup({ joining, offers, mayBootstrap, wanted, isElsewhere, ignoresRival });
    if (choice.kind === 'wait') return;
    if (choice.kind === 'await-rival') {
      this.#cancelRivalTimeout ??= this.#init.clock.after(rivalTimeoutMs, () => {
        this.#ignoresRival = true;
        this.#changed();
      });
      return;
    }
    if (choice.kind === 'conflict') throw conflict(choice.groups, this.#described(offers));
    const { offer } = choice.kind === 'join' ? choice : { offer: null };
    this.#isDelegated = offer === null && this.#init.isJoinOnly === true;
    this.#watchGroup(offer === null ? await create() : await join(offer));
  }

  #described(offers: readonly RoomOffer[]): readonly RoomGroup[] {
    const own = this.#group === null ? [] : [describeGroup(this.#group)];
    const offered = offers.flatMap(({ about }) => about ?? []);
    // Offered descriptions override ours, because a member that is still joining knows nothing about its group.
    return [...new Map([...own, ...offered].map((about) => [about.id, about])).values()];
  }

  #watchGroup(group: AnyGroup): void {
    if (this.isOver) {
      // The search ended while the group was being opened.
      group.close();
      return;
    }
    this.#group = group;
    group.on('status', () => {
      this.#enterIfAccepted(group);
      this.#reportProgress();
    });
    group.on('stopped', (error) => this.end(error));
    this.#enterIfAccepted(group);
  }

  #enterIfAccepted(group: AnyGroup): void {
    const entering = this.#entering;
    if (entering === null || !isRunning(group)) return;
    this.#finish();
    entering.resolve(group);
  }
}

function isRunning(group: AnyGroup): boolean {
  return group.status().phase === 'running';
}

function conflict(ids: readonly GroupId[], groups: readonly RoomGroup[]): RaftError {
  const message = `this room has ${ids.length} groups, ${ids.join(' and ')}: pass the id of the one to open`;
  return new RaftError('ROOM_CONFLICT', message, { cause: ids, groups });
}

export interface RoomView {
  /** The group that this host has asked to join and that has not accepted it yet, or null. */
  readonly joining: GroupId | null;
  readonly offers: readonly RoomOffer[];
  /** Whether this host may create a group if none is offered. */
  readonly mayBootstrap: boolean;
  /** The only group to accept, or null to accept any. */
  readonly wanted: GroupId | null;
  /** Whether a `begin` choice continues the search under the normalized room name instead of creating a group. */
  readonly isElsewhere?: boolean;
  /** Whether the wait for a reported second group has timed out. */
  readonly ignoresRival?: boolean;
}

export type RoomChoice =
  /** Keep waiting: for the group to accept this host, or for an offer. */
  | { readonly kind: 'wait' }
  /** A peer has reported a second group, whose offer has not arrived yet. */
  | { readonly kind: 'await-rival' }
  | { readonly kind: 'join'; readonly offer: RoomOffer }
  | { readonly kind: 'begin' }
  /** The room has several groups, and the application must choose one. */
  | { readonly kind: 'conflict'; readonly groups: readonly GroupId[] };

/**
 * Decides the next step of a room search. `Room` calls it after each change. The rules, in order:
 *
 * 1. A group that another host offers is the room's group. If there are several, the application has to choose.
 *    An offer that reports a second group delays the choice, until that group's offer arrives or the wait times out.
 * 2. If none is offered, a host that may create a group does so (see `RoomDiscovery.mayBootstrap`), and the others
 *   wait.
 */
export function chooseGroup(view: RoomView): RoomChoice {
  const { joining, offers, mayBootstrap, wanted, isElsewhere = false, ignoresRival = false } = view;
  const eligible = offers.filter(({ group }) => wanted === null || group === wanted);
  const groups = new Set(eligible.map(({ group }) => group));
  if (joining !== null) groups.add(joining);
  if (groups.size > 1) return { kind: 'conflict', groups: [...groups].sort() };
  // Keep waiting for the group that we asked to join: its members may only be offline temporarily.
  if (joining !== null) return { kind: 'wait' };
  if (wanted === null && !ignoresRival && offers.some(({ hasRival }) => hasRival)) return { kind: 'await-rival' };
  const [offer] = eligible;
  if (offer !== undefined) return { kind: 'join', offer };
  return mayBootstrap && (wanted === null || isElsewhere) ? { kind: 'begin' } : { kind: 'wait' };
}
