/**
 * Finds the group of a room by the room's name, and opens it. The first host in the room begins the group. Once it is
 * open, `GroupRooms` offers it to others. Two groups that began apart under one name are reported, and never merged.
 */
import { RaftError, type RoomGroup } from '../../errors.ts';
import { aborted } from '../../group/calls.ts';
import type { Group } from '../../group/group.ts';
import { describeGroup, type Waiting, whyApart } from '../../group/status.ts';
import type { Invite } from '../../identity/invite.ts';
import type { RoomKey } from '../../identity/room-name.ts';
import type { GroupId } from '../../ids.ts';
import type { GroupRecord } from '../../storage/database.ts';
import { refusedAddress, type RoomOffer } from '../../transport/transport.ts';
import { type RoomDiscovery, type RoomDiscoveryInit, roomOf } from './room-discovery.ts';

/** @param state without the reason */
export function whyInRoom(state: Omit<Waiting, 'reason'>): Waiting {
  const { signaling, present } = state;
  const unanswered = 'waiting for the signaling server, which is needed to find the room';
  const looking = present > 1 ? 'requesting the group from peers in the room' : 'looking for others';
  return { ...state, reason: whyApart(state) ?? (signaling === 'connecting' ? unanswered : looking) };
}

export interface RoomRequest {
  /** The address of the signaling server; null for a room of tabs of this browser. */
  readonly signaling: string | null;
  /** The group to open if there are two; null for any. */
  readonly wanted: GroupId | null;
  /**
   * The room that people mean who typed the name on a phone; left out if it is this one. The search goes on there when
   * nobody is in this one: a group under the exact name is always found first.
   */
  readonly meant?: () => Promise<RoomKey>;
  /** Called after each change, until the group is open. */
  readonly waiting?: (state: Waiting) => void;
  readonly signal?: AbortSignal;
}

export interface RoomInit<State, Command, Result, Value> extends RoomRequest, RoomDiscoveryInit {
  /** This host's members of groups in this room. */
  readonly stored: () => Promise<readonly GroupRecord[]>;
  readonly open: (record: GroupRecord) => Promise<Group<State, Command, Result, Value>>;
  readonly create: () => Promise<Group<State, Command, Result, Value>>;
  readonly join: (invite: Invite) => Promise<Group<State, Command, Result, Value>>;
  /** Called once, when the search has ended. */
  readonly left: () => void;
}

interface RoomWaiter<State, Command, Result, Value> {
  resolve(group: Group<State, Command, Result, Value>): void;
  reject(error: unknown): void;
}

export class Room<State, Command, Result, Value> {
  readonly #init: RoomInit<State, Command, Result, Value>;
  #discovery: RoomDiscovery | null = null;
  #leave: () => void = () => undefined;
  /** The room's group, open here. `enter` waits until the group has accepted our member. */
  #group: Group<State, Command, Result, Value> | null = null;
  #entering: RoomWaiter<State, Command, Result, Value> | null = null;
  isOver = false;
  #isBusy = false;
  #hasNews = false;

  constructor(init: RoomInit<State, Command, Result, Value>) {
    this.#init = init;
  }

  /**
   * Enters the room. Resolves when this host's member of its group is running.
   * @throws RaftError ROOM_CONFLICT, ABORTED, CLOSED, BANNED, REMOVED, NOT_SUPPORTED for an address of the signaling
   * server that the browser refuses, and what opening and joining throw
   */
  async enter(): Promise<Group<State, Command, Result, Value>> {
    const { signal } = this.#init;
    const outcome = new Promise<Group<State, Command, Result, Value>>((resolve, reject) => {
      this.#entering = { resolve, reject };
    });
    const onAbort = (): void => {
      // A member may be stored already. The next call continues with it.
      if (signal !== undefined) this.end(aborted(signal, 'unknown'));
    };
    signal?.addEventListener('abort', onAbort);
    if (signal?.aborted === true) this.end(aborted(signal, 'not-done'));
    else this.#attempt(() => this.#begin());
    try {
      return await outcome;
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Ends the search: `enter` rejects with the reason. */
  end(reason: unknown): void {
    const entering = this.#entering;
    if (!this.#finish()) return;
    entering?.reject(reason);
    // The group may have accepted our member. The next call continues with it.
    this.#group?.close();
  }

  /** @returns false if the search has ended already */
  #finish(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.#entering = null;
    this.#leave();
    this.#init.left();
    return true;
  }

  /** See `Host.pause`. */
  pause(): void {
    this.#leave();
    this.#discovery = null;
  }

  resume(): void {
    if (this.isOver || this.#discovery !== null) return;
    const { signaling } = this.#init;
    const discovery = roomOf(this.#init);
    this.#discovery = discovery;
    this.#leave = discovery.visit({
      signaling,
      offer: null,
      changed: () => this.#changed(),
    });
  }

  /** An error in any step ends `enter`. */
  #attempt(act: () => Promise<void>): void {
    act().catch((error: unknown) => this.end(error));
  }

  async #begin(): Promise<void> {
    await this.#openStored();
    const { signaling, connector } = this.#init;
    // Without its server, a room that this browser does not know is never found.
    if (this.#group === null && signaling !== null && connector.reach.refuses?.(signaling) === true) {
      throw new RaftError('NOT_SUPPORTED', refusedAddress);
    }
    this.resume();
  }

  /** Opens our stored member: one that its group has accepted, if there are several. */
  async #openStored(): Promise<void> {
    const { stored, wanted, open } = this.#init;
    const groups: Group<State, Command, Result, Value>[] = [];
    for (const record of await stored()) {
      if (!this.isOver && (wanted === null || record.group === wanted)) groups.push(await open(record));
    }
    const accepted = groups.filter(isAtWork);
    const [group = groups[0], another] = accepted;
    const described = another === undefined ? [] : accepted.map(describeGroup);
    for (const other of groups) if (other !== group || another !== undefined) other.close();
    if (another !== undefined)
      throw conflict(
        accepted.map(({ id }) => id),
        described,
      );
    if (group !== undefined) this.#follow(group);
  }

  /** Called when hosts, offers, signaling or the token have changed. */
  #changed(): void {
    if (this.isOver) return;
    const { waiting, clock } = this.#init;
    const discovery = this.#discovery;
    if (discovery !== null) {
      const { others, signaling, signalingProblem } = discovery;
      const problem = signalingProblem === undefined ? {} : { signalingProblem };
      const state = whyInRoom({ present: others + 1, signaling, ...problem });
      // Errors of the application's callback must not reach the room.
      if (waiting) clock.defer(() => waiting(state));
      this.#hasNews = true;
      if (!this.#isBusy) this.#attempt(() => this.#act());
    }
  }

  /** Chooses and opens a group, one step at a time. */
  async #act(): Promise<void> {
    this.#isBusy = true;
    try {
      while (this.#hasNews && this.#isWaiting()) {
        this.#hasNews = false;
        await this.#step();
      }
    } finally {
      this.#isBusy = false;
    }
  }

  /** A method and not a variable: the answer can change during each await. */
  #isWaiting(): boolean {
    return !this.isOver && this.#entering !== null;
  }

  async #step(): Promise<void> {
    const { create, join, wanted, signaling, meant } = this.#init;
    const { offers = [], mayBegin = false } = this.#discovery ?? {};
    const isElsewhere = meant !== undefined;
    const choice = chooseGroup({ joining: this.#group?.id ?? null, offers, mayBegin, wanted, isElsewhere });
    if (choice.kind === 'wait') return;
    if (choice.kind === 'conflict') throw conflict(choice.groups, this.#described(offers));
    const { offer } = choice.kind === 'join' ? choice : { offer: null };
    this.#follow(offer === null ? await create() : await join({ ...offer, signaling: signaling ?? offer.signaling }));
  }

  #described(offers: readonly RoomOffer[]): readonly RoomGroup[] {
    const own = this.#group === null ? [] : [describeGroup(this.#group)];
    const offered = offers.flatMap(({ about }) => about ?? []);
    // While this host waits to be let in, its own member of the group knows nothing of it.
    return [...new Map([...own, ...offered].map((about) => [about.id, about])).values()];
  }

  #follow(group: Group<State, Command, Result, Value>): void {
    if (this.isOver) {
      // The room was left while the group was being opened.
      group.close();
      return;
    }
    this.#group = group;
    group.on('status', () => this.#enterIfAccepted(group));
    group.on('stopped', (error) => this.end(error));
    this.#enterIfAccepted(group);
  }

  #enterIfAccepted(group: Group<State, Command, Result, Value>): void {
    const entering = this.#entering;
    if (entering === null || !isAtWork(group)) return;
    this.#finish();
    entering.resolve(group);
  }
}

function isAtWork<State, Command, Result, Value>(group: Group<State, Command, Result, Value>): boolean {
  return group.status().phase === 'running';
}

function conflict(ids: readonly GroupId[], groups: readonly RoomGroup[]): RaftError {
  const message = `this room has ${ids.length} groups, ${ids.join(' and ')}: pass the id of the one to open`;
  return new RaftError('ROOM_CONFLICT', message, { cause: ids, groups });
}

export interface RoomView {
  /** The group that this host has asked to join, and that has not accepted it yet; null for none. */
  readonly joining: GroupId | null;
  readonly offers: readonly RoomOffer[];
  /** Whether this host may begin a group if there is none. */
  readonly mayBegin: boolean;
  /** The only group to accept; null for any. */
  readonly wanted: GroupId | null;
  /** Whether to begin means to look in another room first. */
  readonly isElsewhere?: boolean;
}

export type RoomChoice =
  /** Keep waiting: for the group to accept this host, or for an offer. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'join'; readonly offer: RoomOffer }
  | { readonly kind: 'begin' }
  /** There are several groups. */
  | { readonly kind: 'conflict'; readonly groups: readonly GroupId[] };

/**
 * Chooses the group of a room for a host without a member in it. `Room` asks after each change. The rules, in order:
 *
 * 1. The group that another host offers is the room's group. If there are two, the application has to choose.
 * 2. If there is none, a host that may begin a group does so (see `RoomDiscovery.mayBegin`), and all others wait.
 */
export function chooseGroup({ joining, offers, mayBegin, wanted, isElsewhere = false }: RoomView): RoomChoice {
  const eligible = offers.filter(({ group }) => wanted === null || group === wanted);
  const groups = new Set(eligible.map(({ group }) => group));
  if (joining !== null) groups.add(joining);
  if (groups.size > 1) return { kind: 'conflict', groups: [...groups].sort() };
  // The members of a group that has not accepted us may be offline. They will return.
  if (joining !== null) return { kind: 'wait' };
  const [offer] = eligible;
  if (offer !== undefined) return { kind: 'join', offer };
  return mayBegin && (wanted === null || isElsewhere) ? { kind: 'begin' } : { kind: 'wait' };
}
