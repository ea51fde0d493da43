/** The calls with which an application enters a group: the same in a tab and in Node, whose entries bring the host. */
import { aFunction, anything, aSignal, flag, invalid, type Readers } from '../arguments.ts';
import { openUnlessAborted, unlessAborted } from '../group/calls.ts';
import type { Group } from '../group/group.ts';
import type { Waiting } from '../group/status.ts';
import { type Invite, readInvite, signalingOf } from '../identity/invite.ts';
import { aRoomText, deriveRoomKey, plainName } from '../identity/room-name.ts';
import { aGroupId, type GroupId } from '../ids.ts';
import { aMachine, type MachineDefinition } from '../machine/machine.ts';
import type { GroupRecord } from '../storage/database.ts';
import { type RestoreAs, restoreStore } from '../storage/restore-backup.ts';
import { StoreFile } from '../storage/read-backup.ts';
import type { Host } from './host.ts';
import { aFile, anAddress, aRestoreKind, aServer, type OpeningOptions, openingReaders } from './opening-options.ts';
import { Room, whyInRoom } from './rooms/room.ts';

/** Options of every call that opens a group. */
export interface GroupOptions<State, Command, Result, Value> extends Omit<OpeningOptions<Value>, 'settings'> {
  /** The replicated state machine. All members use the same one. */
  readonly machine: MachineDefinition<State, Command, Result>;
  /** Cancels the call. If the group still opens afterwards, it is closed automatically. */
  readonly signal?: AbortSignal | undefined;
}

/** Options that control waiting for the group's state to arrive from another member. */
export interface WaitOptions {
  /** Progress callback: called immediately and on every change until the group's state has been received. */
  readonly waiting?: (why: Waiting) => void;
  /**
   * Resolves immediately, even if no other member is online. Until this browser is admitted, `state` is the machine's
   * `initial` state, `status().phase` is `joining`, and commands are queued. Default: false.
   */
  readonly atOnce?: boolean;
}

/** Connects to a `flotilla serve` server instead of a plain signaling server. */
export interface ServerOption {
  /**
   * The address that `flotilla serve` prints, such as `wss://sync.example.org#KEY`. The server provides signaling,
   * hosts the group while all browsers are closed, and connects browsers that cannot reach each other. It can read and
   * write the group. Not needed when joining with an invite.
   */
  readonly server?: string;
}

export interface InviteOptions<State, Command, Result, Value>
  extends GroupOptions<State, Command, Result, Value>, ServerOption, WaitOptions {
  /** The invite, or a URL that has it as its fragment, for example `location.href`. */
  readonly invite: string;
}

export interface NamedRoomOptions<State, Command, Result, Value>
  extends GroupOptions<State, Command, Result, Value>, ServerOption, Pick<WaitOptions, 'waiting'> {
  /** The room name, 1 to 256 characters. Anyone who knows it can try to join, so choose one that is hard to guess. */
  readonly name: string;
  /** An optional password of 1 to 256 characters. All members must use the same one. */
  readonly password?: string;
  /**
   * The WebSocket address of the signaling server, for example `ws://localhost:8787`. Without one, the room is limited
   * to the tabs of this browser, which need no server.
   */
  readonly signaling?: string;
  /** Selects the group to open if two groups were created under the same room name. */
  readonly id?: GroupId;
}

interface Signaling extends ServerOption {
  readonly signaling?: string;
}

/**
 * The signaling address that a call names; null for none.
 * @throws RaftError INVALID_ARGUMENT if it names two
 */
export function signalingIn({ signaling, server }: Signaling): string | null {
  if (server === undefined) return signaling ?? null;
  if (signaling === undefined) return signalingOf(server);
  throw invalid('pass either `server` or `signaling`, not both: a server also provides signaling');
}

/** All calls know them, also those that need none, so that a page can give the same options to each of them. */
export const groupReaders: Readers<
  OpeningOptions<unknown> & GroupOptions<unknown, unknown, unknown, unknown> & Signaling & WaitOptions
> = {
  ...openingReaders,
  machine: aMachine,
  signal: aSignal,
  signaling: anAddress,
  server: aServer,
  waiting: aFunction,
  atOnce: flag,
};
export const inviteReaders: Readers<InviteOptions<unknown, unknown, unknown, unknown> & Signaling> = {
  ...groupReaders,
  invite: anything,
};
export const roomReaders: Readers<NamedRoomOptions<unknown, unknown, unknown, unknown>> = {
  ...groupReaders,
  name: aRoomText,
  password: aRoomText,
  id: aGroupId,
};

/** Runs an action with the host, which is opened for it if need be. */
export type UseHost = <Result>(action: (host: Host) => Promise<Result>) => Promise<Result>;

/**
 * What leads to a group, with the key of its server, if the application names the server where the group meets: it may
 * keep groups only now.
 */
export function withServer<Place extends Pick<Invite, 'signaling'>>(place: Place, options: Signaling): Place {
  const signaling = signalingIn(options);
  const plain = (address: string | null): string | undefined => address?.split(/\/?\?|\/$/, 1)[0];
  return options.server !== undefined && plain(signaling) === plain(place.signaling) ? { ...place, signaling } : place;
}

/**
 * Gives a group when its state is here, and closes it if that fails.
 * @param enough resolves when a call that cannot tell why it waits has waited enough
 * @throws RaftError ABORTED, or why the group does not let this browser in
 */
export async function whenThere<State, Command, Result, Value>(
  group: Group<State, Command, Result, Value>,
  { atOnce = false, waiting, signal }: WaitOptions & Pick<GroupOptions<never, never, never, never>, 'signal'>,
  enough: () => Promise<void> = () => new Promise(() => undefined),
): Promise<Group<State, Command, Result, Value>> {
  if (atOnce) return group;
  let isOver = false;
  const tell = tellChanges((why) => {
    if (!isOver) waiting?.(why);
  });
  try {
    const there = group.untilThere(tell);
    await unlessAborted(signal, waiting === undefined ? Promise.race([there, enough()]) : there, 'unknown');
    return group;
  } catch (error) {
    group.close();
    throw error;
  } finally {
    isOver = true;
  }
}

/**
 * @param enough see `whenThere`
 * @throws RaftError INVALID_INVITE, ABORTED, and what `Host.join` and `whenThere` throw
 */
export async function joinByInvite<State, Command, Result, Value>(
  options: InviteOptions<State, Command, Result, Value>,
  useHost: UseHost,
  enough?: () => Promise<void>,
): Promise<Group<State, Command, Result, Value>> {
  const invite = withServer(readInvite(options.invite), options);
  const join = (): Promise<Group<State, Command, Result, Value>> =>
    useHost((host) => host.join(options.machine, invite, options));
  return whenThere(await openUnlessAborted(options.signal, join, 'unknown'), options, enough);
}

/** Calls back once for each change, and never during the call that tells it. */
function tellChanges(waiting: (why: Waiting) => void): (why: Waiting) => void {
  let told = '';
  return (why) => {
    const text = JSON.stringify(why);
    if (text !== told) queueMicrotask(() => waiting(why));
    told = text;
  };
}

/** @throws RaftError ABORTED, and what `Host.openRoom` and `whenThere` throw */
export async function enterRoom<State, Command, Result, Value>(
  options: NamedRoomOptions<State, Command, Result, Value>,
  useHost: UseHost,
): Promise<Group<State, Command, Result, Value>> {
  const { machine, name, password, id = null, signal } = options;
  const signaling = signalingIn(options);
  const waiting = options.waiting && tellChanges(options.waiting);
  waiting?.(whyInRoom({ present: 1, signaling: signaling === null ? 'none' : 'connecting' }));
  const plain = plainName(name);
  const meant = plain === name.normalize('NFC') ? undefined : () => deriveRoomKey(plain, password);
  const progress = { ...(waiting && { waiting }), ...(signal && { signal }) };
  const request = { signaling, wanted: id, ...progress, ...(meant && { meant }) };
  const enter = (): Promise<Group<State, Command, Result, Value>> =>
    useHost(async (host) => host.openRoom(Room, machine, await deriveRoomKey(name, password), request, options));
  return whenThere(await openUnlessAborted(signal, enter, 'unknown'), { signal });
}

/**
 * Creates a member from an exported store. The member is not opened.
 * @throws RaftError INVALID_ARGUMENT, STORAGE_CORRUPT, STORAGE_FAILED, QUOTA_EXCEEDED; see `restoreStore`
 */
export async function restoreMember(host: Host, file: Blob, as: RestoreAs): Promise<GroupRecord> {
  aFile(file, 'file');
  aRestoreKind(as, 'as');
  return host.restore(async (database, random) => restoreStore(database, await StoreFile.open(file), as, random));
}

export interface SharedHostListener {
  /** The last of its groups was closed. */
  idle(): void;
  /** The host was closed, by this class or by itself. */
  closed(): void;
}

interface Opened<Options> {
  readonly options: Options;
  readonly host: Promise<Host>;
  /** Number of calls that use the host now. */
  uses: number;
}

/** Whether two values of an option mean the same. Functions that are written anew in each call have one text. */
function isSame(one: unknown, other: unknown): boolean {
  const textOf = (value: unknown): string => (typeof value === 'function' ? String(value) : JSON.stringify(value));
  return Object.is(one, other) || textOf(one) === textOf(other);
}

export interface SharedHostsInit<Options> {
  readonly open: (options: Options, listener: SharedHostListener) => Promise<Host>;
  readonly defaults: Options;
  /** Whether hosts with these options would need one store, which only one can have. */
  readonly needOneStore: (options: Options, others: Options) => boolean;
}

/**
 * The hosts that all calls in a tab, or with the same database in Node, share. Mostly there is one, which the first
 * call opens. What a later call leaves out is as in the first one; a call that gives an option another value gets
 * another host, like another tab. A host closes when no call uses it and no group is open.
 */
export class SharedHosts<Options extends object> {
  readonly #init: SharedHostsInit<Options>;
  readonly #opened: Opened<Options>[] = [];

  constructor(init: SharedHostsInit<Options>) {
    this.#init = init;
  }

  /**
   * Runs an action with the host that has these options, which stays open while a group is.
   * @throws RaftError INVALID_ARGUMENT for options that cannot be followed beside the groups that are open
   */
  async use<Result>(given: Partial<Options>, action: (host: Host) => Promise<Result>): Promise<Result> {
    const used = this.#opened.find(({ options }) => this.#otherThan(options, given).length === 0) ?? this.#begin(given);
    used.uses++;
    try {
      return await action(await used.host);
    } finally {
      used.uses--;
      this.#closeIfUnused(used);
    }
  }

  /** The names of the options that are given with another value. */
  #otherThan(options: Options, given: Partial<Options>): readonly string[] {
    const names = Object.keys(given) as (keyof Options & string)[];
    return names.filter((name) => name in this.#init.defaults && !isSame(given[name], options[name]));
  }

  #begin(given: Partial<Options>): Opened<Options> {
    const { open, defaults, needOneStore } = this.#init;
    const options = { ...defaults, ...this.#opened[0]?.options };
    for (const name of this.#otherThan(options, given) as (keyof Options)[]) {
      options[name] = given[name] as Options[keyof Options];
    }
    const rival = this.#opened.find((other) => needOneStore(options, other.options));
    if (rival !== undefined) {
      const names = this.#otherThan(rival.options, given).join(' and ');
      throw invalid(`open groups that share this store use a different value for ${names}: pass the same value`);
    }
    const forget = (): void => {
      const at = this.#opened.indexOf(opened);
      if (at !== -1) this.#opened.splice(at, 1);
    };
    const idle = (): void => {
      this.#closeIfUnused(opened);
    };
    const opened: Opened<Options> = { options, uses: 0, host: open(options, { idle, closed: forget }) };
    this.#opened.push(opened);
    // After a failure the next call tries again.
    opened.host.catch(forget);
    return opened;
  }

  #closeIfUnused(opened: Opened<Options>): void {
    opened.host.then(
      (host) => {
        if (opened.uses === 0 && host.openGroups === 0) host.close();
      },
      () => undefined,
    );
  }
}
