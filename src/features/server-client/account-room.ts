/**
 * `openRoom` at a server's named address: joins the backend's group as the user's account, and otherwise continues with
 * an ordinary room.
 */
import { type Clock, pause } from '../../clock.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import { RaftError } from '../../errors.ts';
import { aborted, unlessAborted } from '../../group/calls.ts';
import { describeCause } from '../../group/cause-sentences.ts';
import type { Group } from '../../group/group.ts';
import type { AnyGroup } from '../../host/feature.ts';
import type { OpenRequest } from '../../host/group-opener.ts';
import { type Host, openRequest, typed } from '../../host/host.ts';
import type { AccountRoomOptions, SearchHooks } from '../../host/named-room.ts';
import { isOtherUserError, isStoreChanged, otherUserError } from '../../host/other-user.ts';
import { waitForState } from '../../host/public-api.ts';
import { unsavedWorkError } from '../../host/unsaved-work.ts';
import { countUnsent } from '../../host/unsent-commands.ts';
import { derive } from '../../identity/crypto.ts';
import { hostSigner } from '../../identity/host-keys.ts';
import { type DecodedInvite, serverKeyOf } from '../../identity/invite.ts';
import { type GroupId, groupIdBytes, type PersonId } from '../../ids.ts';
import { Backoff } from '../../retry.ts';
import type { GroupChange, GroupRecord } from '../../storage/database.ts';
import { hasKeptChanges } from '../../storage/kept-table-of.ts';
import { signInCalls, storedTimeoutMs } from './account-binding.ts';
import { type JoinOutcome, type JoinTarget, requestJoin } from './join-client.ts';
import type { JoinAnswer } from './join-messages.ts';

const timeoutMs = 20_000;
const lockRetryMs = 100;
/** How long a call waits for another tab before it asks the server again who is signed in. */
const confirmAfterMs = 1000;
const discardRetryMs = 1000;
/** How long a connected page lacks a quorum before it assumes that the server may have lost its sign-in. */
const noQuorumMs = 1000;
/** How often one call signs in. */
const maxSignIns = 4;

const unavailable = { kind: 'server-refused', reason: 'unavailable' } as const;

const newBackoff = (clock: Clock): Backoff => new Backoff(500, 30_000, () => clock.random());

/** Whether the members have refused this device. Only the server can tell whether that also holds for the user. */
const isDeviceRefused = (error: unknown): boolean =>
  error instanceof RaftError && (error.code === 'INVITE_ENDED' || error.code === 'REMOVED');

function reportReplaced(group: AnyGroup, previous: GroupId): void {
  const message = `this namespace has restarted without the data of the group ${previous}, which this browser still has: open it with openGroup`;
  group.control.reportConflict(previous, new RaftError('ROOM_CONFLICT', message, { cause: [group.id, previous] }));
}

/** The open groups whose account is checked at each reconnect. */
const watched = new WeakSet<AnyGroup>();

type Call = Pick<AccountRoomOptions<never, never, never, never>, 'id' | 'waiting' | 'checkPublicRoom'>;
type Search = (hooks?: SearchHooks) => Promise<AnyGroup>;

/** Implements `NamedRoomOpener`. */
export async function openByAccount<State, Command, Result, Value>(
  host: Host,
  options: AccountRoomOptions<State, Command, Result, Value>,
  search: (hooks?: SearchHooks) => Promise<Group<State, Command, Result, Value>>,
): Promise<Group<State, Command, Result, Value>> {
  const { groups, addTask } = host.internals();
  const { database, clock, fetch } = groups.platform;
  const request = openRequest(options.machine, options);
  const signaling = request.given.address ?? '';
  const [, name] = /\/g\/([\w-]+)\/?$/.exec(new URL(signaling).pathname) ?? [];
  if (name === undefined) return search();
  signInCalls.add(request.options);
  const serverKey = serverKeyOf(signaling) ?? '';
  const utf8 = new TextEncoder();
  const room = toBase64Url(
    await derive(utf8.encode(name), utf8.encode(serverKey), 'flotilla account room', groupIdBytes),
  );
  const target = { signaling, serverKey, name, clock, fetch, device: await hostSigner(database) };
  const { signal } = options;
  const ended = new AbortController();
  const onAbort = (): void => ended.abort(signal && aborted(signal, 'unknown'));
  const endTask = addTask({
    place: { signaling, room: room as GroupId },
    pause: () => undefined,
    resume: () => undefined,
    end: (reason) => ended.abort(reason),
  });
  signal?.addEventListener('abort', onAbort);
  if (signal?.aborted === true) onAbort();
  try {
    const entry = new AccountRoom({
      host,
      request,
      target,
      room: room as GroupId,
      call: options,
      signal: ended.signal,
    });
    return await typed(entry.open(search as unknown as Search));
  } catch (error) {
    throw ended.signal.aborted ? ended.signal.reason : error;
  } finally {
    signal?.removeEventListener('abort', onAbort);
    endTask();
  }
}

interface AccountRoomInit {
  readonly host: Host;
  readonly request: OpenRequest;
  readonly target: JoinTarget;
  /** The id under which the namespace's group is stored. */
  readonly room: GroupId;
  readonly call: Call;
  /** Aborted with the call, and when the host closes. */
  readonly signal: AbortSignal;
}

class AccountRoom {
  readonly #init: AccountRoomInit;
  /** The user whom the server has admitted in the current attempt. */
  #admitted: PersonId | null = null;

  constructor(init: AccountRoomInit) {
    this.#init = init;
  }

  /**
   * Signs in again if the group refuses an admitted device: a rollback may have lost its admission, or a late request
   * of the previous user may have moved the browser back.
   */
  async open(search: Search): Promise<AnyGroup> {
    const { target, signal } = this.#init;
    const backoff = newBackoff(target.clock);
    for (let attempts = 1; ; attempts++) {
      try {
        return await this.#openOnce(search);
      } catch (error) {
        const user = this.#admitted;
        const hasMoved = isOtherUserError(error);
        if (user === null || attempts === maxSignIns || !(hasMoved || isDeviceRefused(error))) throw error;
        await unlessAborted(signal, pause(target.clock, backoff.next()));
        if (hasMoved) await this.#checkStillCurrent(user);
      }
    }
  }

  /**
   * Keeps the previous user's call from taking the browser back. The server alone cannot tell, because each tab may
   * have a token of its own, so the store must not have passed to another user either.
   * @throws RaftError NOT_ALLOWED
   */
  async #checkStillCurrent(user: PersonId): Promise<void> {
    const { host, room } = this.#init;
    await this.#confirm(user);
    const isOfOther = (record: GroupRecord): boolean => record.room === room && (record.account ?? user) !== user;
    if ((await host.groups()).some(isOfOther)) throw otherUserError();
  }

  async #openOnce(search: Search): Promise<AnyGroup> {
    const { host, request, room, call, signal } = this.#init;
    this.#admitted = null;
    const records = await host.groups();
    // The backend may have deleted the namespace's group and created another one.
    const [stored] = records
      .filter((record) => record.room === room && (call.id ?? record.group) === record.group)
      .sort((one, other) => (other.usedAt ?? 0) - (one.usedAt ?? 0));
    const mayBeStored = records.some((record) => record.room !== undefined);
    const outcome = await this.#ask(stored, mayBeStored ? storedTimeoutMs : timeoutMs, signal);
    signal.throwIfAborted();
    if (outcome.kind === 'admitted') return this.#join(outcome.answer, stored);
    if (outcome.kind === 'refused') throw outcome.error;
    if (outcome.kind !== 'room' && stored?.account !== undefined) {
      try {
        const group = await host.internals().opener.open(request, stored);
        return await this.#withState(this.#watch(group, stored.account, false));
      } catch (error) {
        if (!isDeviceRefused(error) || outcome.kind === 'unsupported') throw error;
      }
    }
    return outcome.kind === 'room' || outcome.kind === 'unsupported'
      ? search()
      : this.#searchWhileAsking(search, stored);
  }

  /** Signs in. A device that was removed first discards its queued commands, once all its tabs have stopped (P30). */
  async #ask(stored: GroupRecord | undefined, limitMs: number, signal: AbortSignal): Promise<JoinOutcome> {
    const { host, target, call } = this.#init;
    for (;;) {
      const outcome = await this.#request(stored, limitMs, signal);
      if (outcome.kind === 'room' && outcome.isPublic) await call.checkPublicRoom();
      if (outcome.kind !== 'admitted' || outcome.answer.mustDiscard !== true) return outcome;
      if (await host.internals().opener.discardCommands(outcome.answer.group)) break;
      const reason = 'Another tab still has this open with your previous access. Close that tab to continue.';
      call.waiting?.({ present: 1, signaling: 'connected', reason }, { kind: 'stale-data' });
      // Ask again, because that tab may be the one that signs in.
      await unlessAborted(signal, pause(target.clock, discardRetryMs)).catch(() => undefined);
    }
    const outcome = await this.#request(undefined, limitMs, signal);
    return outcome.kind === 'admitted' ? { ...outcome, answer: { ...outcome.answer, isMemberRemoved: true } } : outcome;
  }

  #request(stored: GroupRecord | undefined, limitMs: number, signal: AbortSignal): Promise<JoinOutcome> {
    const { target, request } = this.#init;
    const join = { member: stored?.member ?? null, openAs: null, stored: stored?.group ?? null };
    return requestJoin(target, join, { options: request.options, timeoutMs: limitMs, signal });
  }

  /**
   * Runs the ordinary search while it is unknown whether the user has an account. The search opens a stored room and
   * reports why it waits. It creates a group only after a request that was sent while the server was connected has
   * shown that there is no account, or has failed, which then means that the server does not support the route.
   */
  async #searchWhileAsking(search: Search, stored: GroupRecord | undefined): Promise<AnyGroup> {
    const { target, call, signal } = this.#init;
    const done = new AbortController();
    const stop = (): void => done.abort();
    let wake = (): void => undefined;
    /** Ends the search's wait in `beforeCreate`; null while it does not wait there. */
    let allowCreation: (() => void) | null = null;
    let isRoom = false;
    let reportAsRoom = (): void => undefined;
    const searching = search({
      signal: done.signal,
      waiting(why, cause) {
        // An account needs no invite: the page waits for the answer to its sign-in.
        const isUndecided = !isRoom && cause.kind === 'server-refused' && cause.reason === 'invite-required';
        if (isUndecided) call.waiting?.({ ...why, reason: describeCause(unavailable, 0) }, unavailable);
        else call.waiting?.(why, cause);
        reportAsRoom = isUndecided ? () => call.waiting?.(why, cause) : () => undefined;
        if (why.signaling === 'connected' || cause.kind === 'server-refused') wake();
      },
      beforeCreate: () =>
        new Promise((resolve) => {
          allowCreation = resolve;
          if (isRoom) resolve();
          else wake();
        }),
    });
    searching.then(stop, stop);
    signal.addEventListener('abort', stop);
    const waitingCreation = (): (() => void) | null => allowCreation;
    const backoff = newBackoff(target.clock);
    for (let isDue = false; !done.signal.aborted;) {
      if (!isDue) {
        let stopTimer = (): void => undefined;
        const due = new Promise<void>((resolve) => (stopTimer = target.clock.after(backoff.next(), (wake = resolve))));
        await unlessAborted(done.signal, due).catch(() => undefined);
        stopTimer();
      }
      const wasConnected = waitingCreation() !== null;
      const outcome = await this.#ask(stored, timeoutMs, done.signal).catch((error: unknown) => {
        stop();
        throw error;
      });
      if (outcome.kind === 'admitted' || outcome.kind === 'refused') {
        stop();
        (await searching.catch(() => null))?.close();
        if (outcome.kind === 'refused') throw outcome.error;
        return this.#join(outcome.answer, stored);
      }
      isRoom = outcome.kind === 'failed' ? wasConnected : outcome.kind !== 'unavailable';
      if (isRoom) {
        reportAsRoom();
        waitingCreation()?.();
        break;
      }
      isDue = !wasConnected && waitingCreation() !== null;
    }
    return searching;
  }

  /** @param asked the record for which the request was sent. Another tab may have replaced its member since. */
  async #join(
    { user, isMemberRemoved, isReplaced, ...grant }: JoinAnswer,
    asked: GroupRecord | undefined,
  ): Promise<AnyGroup> {
    const { host, target, room, call, signal } = this.#init;
    if ((call.id ?? grant.group) !== grant.group) {
      throw new RaftError('NO_SUCH_GROUP', `the group of the namespace "${target.name}" has another id than \`id\``);
    }
    this.#admitted = user;
    // The namespace may have had another group when the previous user was here.
    for (const { group, room: ofRecord, account = user } of await host.groups()) {
      if (ofRecord === room && account !== user && group !== grant.group) await this.#tryToDelete(group);
    }
    const invite = { ...grant, signaling: target.signaling };
    const startedAt = target.clock.now();
    for (let known = asked; ; known = undefined) {
      const stored = await this.#storedFor(grant.group, user, known);
      // Replace a removed member like a stale store, which retains the user's outbox.
      const isStale =
        stored !== null && ((isMemberRemoved && stored.member === asked?.member) || stored.keys?.isOut === true);
      const group = await this.#tryToJoin(invite, { room, account: user, ...(isStale && { isCopy: true }) });
      if (group !== null) {
        this.#watch(group, user, true);
        if (isReplaced && asked?.account === user) reportReplaced(group, asked.group);
        return this.#whenOwn(await this.#withState(group));
      }
      if (target.clock.now() > startedAt + confirmAfterMs) {
        const reason = 'Another tab is still opening this. Close that tab to continue.';
        call.waiting?.({ present: 1, signaling: 'connected', reason }, { kind: 'stale-data' });
      }
      await unlessAborted(signal, pause(target.clock, lockRetryMs));
    }
  }

  /** Returns null if another call is storing or deleting the group, or has just opened it for another user. */
  async #tryToJoin(invite: DecodedInvite, fields: GroupChange): Promise<AnyGroup | null> {
    const { host, request } = this.#init;
    const { groups, opener } = host.internals();
    try {
      const group = await opener.join(request, invite, fields);
      const { account = fields.account } = groups.get(group.id)?.record ?? {};
      if (account === fields.account) return group;
      group.close();
    } catch (error) {
      if (!isStoreChanged(error)) throw error;
    }
    return null;
  }

  /**
   * Waits while the group's state assigns this browser to another user. Either the replica has yet to apply this
   * sign-in, or a later one has overtaken it, and the group is about to stop (P25).
   */
  async #whenOwn(group: AnyGroup): Promise<AnyGroup> {
    const { host, signal } = this.#init;
    const local = host.internals().groups.get(group.id);
    if (local === undefined) return group;
    const { features, replicas } = local;
    const isOwn = (): boolean => !features.some((feature) => feature.hasOtherUser?.() === true);
    if (isOwn()) return group;
    try {
      await unlessAborted(signal, new Promise((resolve) => group.control.calls.when(isOwn, resolve)));
      replicas.checkOpen();
      return group;
    } catch (error) {
      group.close();
      throw error;
    }
  }

  #withState(group: AnyGroup): Promise<AnyGroup> {
    const { call, signal } = this.#init;
    return waitForState(group, { signal, ...(call.waiting && { waiting: call.waiting }) });
  }

  /**
   * Returns the stored group if it belongs to `user`. Otherwise deletes all that the browser has of it (P25), once
   * the other tabs have noticed the new user and stopped.
   * @param known the record that was stored before the sign-in. Any other may belong to a user who has signed in later.
   */
  async #storedFor(group: GroupId, user: PersonId, known: GroupRecord | undefined): Promise<GroupRecord | null> {
    const { host, target, call, signal } = this.#init;
    const { groups } = host.internals();
    const { clock } = target;
    let previous = known;
    let confirmedAt = clock.now();
    for (;;) {
      const stored = await groups.platform.database.group(group);
      if (stored === null || stored.account === user) return stored;
      if (previous === undefined || previous.account !== stored.account || clock.now() > confirmedAt + confirmAfterMs) {
        await this.#confirm(user);
        previous = stored;
        confirmedAt = clock.now();
        continue;
      }
      if (await this.#tryToDelete(group)) continue;
      const reason = 'Another tab still has this open for the previous user. Close that tab to continue.';
      call.waiting?.({ present: 1, signaling: 'connected', reason }, { kind: 'stale-data' });
      await unlessAborted(signal, pause(clock, lockRetryMs));
    }
  }

  /**
   * Asks the server whether `user` is still signed in, which does not move the browser.
   * @throws RaftError NOT_ALLOWED if another user is
   */
  async #confirm(user: PersonId): Promise<void> {
    const { target, request, signal } = this.#init;
    const { options } = request;
    const backoff = newBackoff(target.clock);
    for (;;) {
      const outcome = await requestJoin(target, { member: null, openAs: user }, { options, timeoutMs, signal });
      if (outcome.kind === 'admitted') return;
      if (outcome.kind === 'refused') throw outcome.error;
      if (outcome.kind === 'room') throw otherUserError();
      await unlessAborted(signal, pause(target.clock, backoff.next()));
    }
  }

  /**
   * Stops and deletes a group of the previous user. Returns false if another tab has it open, or has deleted it.
   * @throws RaftError UNSENT_COMMANDS
   */
  async #tryToDelete(group: GroupId): Promise<boolean> {
    const { groups, opener } = this.#init.host.internals();
    for (const { record, replicas } of [...groups.byId.values()]) {
      if (record.group === group || record.origin?.group === group) replicas.networked.stop(otherUserError());
    }
    try {
      await opener.forget(group, 'accountChange', (record) => this.#refuseIfUnsaved(record));
      return true;
    } catch (error) {
      if (error instanceof RaftError && ['INVALID_ARGUMENT', 'NO_SUCH_GROUP'].includes(error.code)) return false;
      throw error;
    }
  }

  async #refuseIfUnsaved(record: GroupRecord): Promise<void> {
    const { database, storedDrafts } = this.#init.host.internals().groups.platform;
    const hasDrafts = storedDrafts?.hasInput(record.group) === true;
    if (hasDrafts || (await hasKeptChanges(database, record.group)) || (await countUnsent(database, record)) > 0) {
      throw unsavedWorkError(record);
    }
  }

  /**
   * Checks the account whenever the page reconnects, so that a changed role arrives and another user is noticed.
   * A server that binds links does both itself (G1, G2), and needs the request only if it has lost data (P26).
   * @param isChecked whether the server has just confirmed the account, so that the first connection needs no check
   */
  #watch(group: AnyGroup, user: PersonId, isChecked: boolean): AnyGroup {
    const { host, target } = this.#init;
    const local = host.internals().groups.get(group.id);
    if (local === undefined || watched.has(group)) return group;
    watched.add(group);
    let skipsConnection = isChecked;
    /** Ends the check of the current connection; null while there is no connection. */
    let connection: AbortController | null = null;
    let isCheckDue = false;
    let stopTimer: (() => void) | null = null;
    const check = async (signal: AbortSignal): Promise<void> => {
      const backoff = newBackoff(target.clock);
      while (!signal.aborted) {
        const outcome = await requestJoin(
          target,
          { member: null, openAs: user },
          { options: local.options, timeoutMs, signal },
        );
        if (outcome.kind === 'refused' && outcome.code === 'other-user') local.replicas.networked.stop(outcome.error);
        if (outcome.kind !== 'failed' && outcome.kind !== 'unavailable') return;
        await pause(target.clock, backoff.next());
      }
    };
    const startCheck = (): void => {
      isCheckDue = false;
      if (connection !== null) void check(connection.signal);
    };
    const reconcile = (): void => {
      const { signaling, stopped, quorum } = group.status();
      if (signaling !== 'connected' || stopped !== null) {
        connection?.abort();
        connection = null;
        isCheckDue = false;
      } else if (connection === null) {
        connection = new AbortController();
        isCheckDue = !skipsConnection;
        skipsConnection = false;
        const isBound = group.me !== null && local.attachment.signalingControl?.shared?.member.bindsLinks === true;
        if (isCheckDue && !isBound) startCheck();
      }
      if (isCheckDue && !quorum.reached) {
        stopTimer ??= target.clock.after(noQuorumMs, startCheck);
      } else {
        stopTimer?.();
        stopTimer = null;
      }
    };
    group.on('status', reconcile);
    group.on('stopped', reconcile);
    reconcile();
    return group;
  }
}
