/** The platform-independent part of the public `openRoom`. */
import { notLoaded } from '../../errors.ts';
import { openUnlessAborted } from '../../group/calls.ts';
import type { Group } from '../../group/group.ts';
import type { WaitingListener } from '../../group/status.ts';
import type { Host } from '../../host/host.ts';
import { originOf, writeEvent } from '../../host/log-events.ts';
import type { Logger } from '../../host/logger.ts';
import type { NamedRoomOpener } from '../../host/named-room.ts';
import { flag, invalid, validateRoomText, type Validators } from '../../arguments.ts';
import {
  type GroupOptions,
  groupValidators,
  notifyOnChange,
  type ServerOption,
  signalingIn,
  type UseHost,
  waitForState,
  type WaitOptions,
} from '../../host/public-api.ts';
import { withRelativeServer } from '../../host/relative-server.ts';
import type { RoomKey } from '../../identity/group-room.ts';
import { type GroupId, validateGroupId } from '../../ids.ts';
import { openRelativeRoom } from './relative-room.ts';
import { resolveRoom, storedIn } from './resolve-room.ts';
import { deriveRoomKey, normalizeRoomName } from './room-key.ts';
import { roomProgress } from './room.ts';

export interface NamedRoomOptions<State, Command, Result, Value>
  extends GroupOptions<State, Command, Result, Value>, ServerOption, Pick<WaitOptions, 'waiting'> {
  /**
   * The room name, 1 to 256 characters. Anyone who knows it can try to join, so choose one that is hard to guess. If
   * `server` is the address of a name (`/g/NAME`), that is the default, provided that the server has `authorize` or the
   * room has a `password`. With neither, the call fails with INVALID_ARGUMENT, unless this browser has stored the room.
   */
  readonly name?: string;
  /** An optional password of 1 to 256 characters. All members must use the same one. */
  readonly password?: string;
  /**
   * The WebSocket address of the signaling server, for example `ws://localhost:8787`. Without this option or `server`,
   * the room is limited to the tabs of this browser, which need no server.
   */
  readonly signaling?: string;
  /** Selects the group to open if two groups were created under the same room name. */
  readonly id?: GroupId;
  /**
   * What to do if the room's group is neither stored nor online. With true, the call creates one, which is a second
   * group if the members are only away: pass it when the user asks for a new room. With false, it waits for a member,
   * and `waiting` meanwhile receives the cause `no-members-online` with `noSuchRoom`. By default, it creates the group
   * with `server`, or among the tabs of one browser, and otherwise fails with NO_SUCH_GROUP.
   */
  readonly create?: boolean | undefined;
}

export const roomValidators: Validators<NamedRoomOptions<unknown, unknown, unknown, unknown>> = {
  ...groupValidators,
  name: validateRoomText,
  password: validateRoomText,
  id: validateGroupId,
  create: flag,
};

/**
 * Opens the group of a named room, and waits for its state.
 * @param loadAccounts loads the code that asks a named server for the group of the user's account
 * @throws RaftError ABORTED, and any error of `resolveRoom` and `waitForState`
 */
export async function enterRoom<State, Command, Result, Value>(
  options: NamedRoomOptions<State, Command, Result, Value>,
  useHost: UseHost,
  loadAccounts?: () => Promise<NamedRoomOpener>,
): Promise<Group<State, Command, Result, Value>> {
  const serverName = /\/g\/([\w-]+)\/?(?:[?#]|$)/.exec(options.server ?? '')?.[1];
  const { machine, name = serverName, password, id = null, create, signal } = options;
  if (name === undefined) throw invalid('name is required, unless `server` is the address of a name (/g/NAME)');
  const signaling = signalingIn(options);
  const { logger } = options;
  const listener = logger ? logSearch(logger, signaling, options.waiting) : options.waiting;
  const waiting = listener && notifyOnChange(listener);
  waiting?.(...roomProgress({ signaling: signaling === null ? 'none' : 'connecting' }, 1));
  const plain = normalizeRoomName(name);
  const meant = plain === name.normalize('NFC') ? undefined : () => deriveRoomKey(plain, password, machine.name);
  const progress = { ...(waiting && { waiting }), ...(signal && { signal }) };
  // A search for an id creates nothing. A join-only one would never try `meant` while another group has the exact name.
  const isJoinOnly = create === false && (id === null || meant === undefined);
  const request = { wanted: id, isJoinOnly, ...progress, ...(meant && { meant }) };
  let derived: Promise<RoomKey> | undefined;
  const roomKey = (): Promise<RoomKey> => (derived ??= deriveRoomKey(name, password, machine.name));

  const open = async (host: Host, given: typeof options): Promise<Group<State, Command, Result, Value>> => {
    const place = { signaling: signalingIn(given), failsIfVacant: create === undefined && !knowsAllRooms(host, given) };
    const search = async (hooks?: object): Promise<Group<State, Command, Result, Value>> =>
      resolveRoom(host, machine, await roomKey(), { ...request, ...place, ...hooks }, given);
    if (!loadAccounts || serverName === undefined || given.server === undefined) return search();
    // The namespace is in every URL and access log. A room that this browser has stored still opens, with its data.
    const checkPublicRoom = async (): Promise<void> => {
      if (options.name !== undefined || password !== undefined) return;
      if (storedIn(await host.groups(), (await roomKey()).id, id).length > 0) return;
      throw invalid(
        'the server has no `authorize`, so anyone who sees its address could enter this room: pass a `name` that is ' +
          `hard to guess, or add \`authorize\`. For a public room, or an existing one, pass name: '${name}'`,
      );
    };
    return (await loadAccounts().catch(notLoaded))(host, { ...given, ...progress, checkPublicRoom }, search);
  };
  const enter = (): Promise<Group<State, Command, Result, Value>> =>
    useHost(async (host) => {
      const keyless = withRelativeServer(options, host.internals().groups.platform);
      const { relativeServer: server } = keyless;
      if (server === undefined) return open(host, options);
      const records = (await host.groups()).filter(({ group }) => group === (id ?? group));
      const ofAccount = records.filter((record) => record.account !== undefined && server.isAt(record.signaling));
      const stored = ofAccount.length > 0 ? ofAccount : storedIn(records, (await roomKey()).id, id);
      return openRelativeRoom({ host, server, stored, isNamed: serverName !== undefined, ...progress }, (key) => {
        const given =
          key === null ? keyless : { ...options, server: `${server.address}#${key}`, relativeServer: server };
        return open(host, given);
      });
    });
  return waitForState(await openUnlessAborted(signal, enter, 'unknown'), progress);
}

/**
 * Returns whether a search that finds no group shows that the name is unused. A hosting server knows the rooms of
 * absent members, and a browser that reaches no other knows its own.
 */
function knowsAllRooms(host: Host, { server, signaling }: ServerOption & { readonly signaling?: string }): boolean {
  if (server !== undefined) return true;
  return signaling === undefined && host.internals().groups.connector.reach.transport === undefined;
}

/**
 * Returns a `waiting` callback that logs each new cause, without the room's name, and then calls `waiting`. During the
 * search, no group is open that could log.
 */
function logSearch(logger: Logger, signaling: string | null, waiting?: WaitingListener): WaitingListener {
  let logged = '';
  return (why, cause) => {
    const reason = cause.kind === 'server-refused' ? cause.reason : undefined;
    const turnError = cause.kind === 'peers-unreachable' ? cause.turnErrors?.[0] : undefined;
    const fields = { cause: cause.kind, reason, ...turnError, origin: originOf(signaling) };
    const key = JSON.stringify(fields);
    if (key !== logged) writeEvent(logger, 'room.waiting', fields);
    logged = key;
    waiting?.(why, cause);
  };
}
