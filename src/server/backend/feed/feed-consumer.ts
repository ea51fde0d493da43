/**
 * Turns the committed log of a group into changes. The log has neither results nor a record of which commands took
 * effect, so this replays it on the application's machine. It fetches one batch at a time, when the previous one has
 * been consumed, so its memory is the state and one batch however far the feed lags.
 */
import type { Entry, Index } from '../../../core/types.ts';
import { RaftError } from '../../../errors.ts';
import { AccessTable } from '../../../features/access-control/table/access-table.ts';
import type { GroupId } from '../../../ids.ts';
import type { Proof } from '../../../machine/apply/command-policy.ts';
import type { AppliedCommand } from '../../../machine/log/committed-command.ts';
import { definesMay } from '../../../machine/apply/access-control-start.ts';
import { ReplicatedMachine } from '../../../machine/replicated-machine.ts';
import { SectionReader } from '../../../machine/snapshot/snapshot-stream.ts';
import { type FeedPosition, positionOf } from '../../hosting/catalog/feed-position.ts';
import type { FeedResponse } from '../../hosting/feeds/feed-reads.ts';
import type { CallArgument, CallResult } from '../../namespaces/owner-calls.ts';
import { decodeCursor, encodeCursor } from './feed-cursor.ts';
import type { FeedChange, ChangesOptions, CursorStep, Resync } from './feed-options.ts';

type FeedCall = 'readFeed' | 'readFeedSnapshot' | 'awaitFeed';
type Response<Kind> = Extract<FeedResponse, { readonly kind: Kind }>;

/** A consumer's connection to the owner of its namespace. */
export interface FeedSource {
  /** Whether the namespace's own `onOpen` has started the consumer. */
  readonly isPassive: boolean;
  call<Kind extends FeedCall>(kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>>;
  /** Reports whether the consumer has work to do, or only waits for new commands. */
  setBusy(isBusy: boolean): void;
  /** See `OutstandingWork.consumed`. */
  consumed(feed: string, index: Index): void;
  /** Throws if the iteration has been cancelled. */
  check(): void;
}

const lostMessages = {
  COMPACTED:
    'the commands after its cursor were compacted, because it was registered late or lagged beyond maxFeedBytes',
  RECOVERED: 'the group was restored or force-recovered, and its history does not include the cursor',
};

/**
 * A consumer is in one of three states:
 *
 * - Starting (`#replay` is null): it needs the server's snapshot, or the start of the log. It returns here if its
 *   position is lost and the application has passed `resync`.
 * - Replaying: it applies the entries up to `#through` without yielding them. If a resync is due, it calls `resync`
 *   when it has reached the cursor.
 * - Delivering: it yields the applied commands after `#through`.
 *
 * The cursor passes a change only when the application asks for the next one. The server therefore never learns of
 * progress beyond a change that the application is still processing.
 */
export class FeedConsumer<State, Command, Result> {
  readonly #source: FeedSource;
  readonly #group: GroupId;
  readonly #options: ChangesOptions<State, Command, Result>;
  /** The cursor that the application has stored. */
  #stored: string | null;
  /** See `FeedProgress`. While a resync is due, both are the position of its state. */
  #cursor: FeedPosition;
  #through: FeedPosition;
  #dueResync: Resync<State>['reason'] | null = null;
  #replay: { readonly machine: ReplicatedMachine<State, Command, Result>; applied: FeedPosition } | null = null;

  /** @throws RaftError INVALID_ARGUMENT for a cursor of another group */
  constructor(source: FeedSource, group: GroupId, options: ChangesOptions<State, Command, Result>) {
    this.#source = source;
    this.#group = group;
    this.#options = options;
    this.#stored = options.after;
    this.#cursor = this.#through = decodeCursor(group, options.after, options.resyncIfReplaced);
  }

  async *changes(): AsyncGenerator<FeedChange<Command, Result>, never> {
    const source = this.#source;
    const group = this.#group;
    const { feed } = this.#options;
    for (;;) {
      const applied = this.#replay?.applied ?? null;
      const request = { group, feed, applied, cursor: this.#cursor, through: this.#through };
      const response = await source.call('readFeed', source.isPassive ? request : { isExternal: true, ...request });
      source.setBusy(response.kind !== 'none');
      if (response.kind === 'none') await source.call('awaitFeed', { group, applied });
      else if (response.kind === 'lost') this.#lose(response);
      else if (response.kind === 'start') await this.#start(response);
      else yield* this.#changesIn(response);
    }
  }

  #lose({ code, head }: Response<'lost'>): void {
    const { feed, resync } = this.#options;
    if (resync === undefined) {
      const remedy = 'Pass `resync` to continue from the state';
      throw new RaftError(code, `the feed ${feed} cannot continue: ${lostMessages[code]}. ${remedy}`);
    }
    this.#dueResync = this.#dueResync === 'RECOVERED' ? 'RECOVERED' : code;
    this.#cursor = this.#through = head;
    this.#replay = null;
  }

  async #start({ snapshot, applied, through, controlledVersion }: Response<'start'>): Promise<void> {
    const { machine: definition } = this.#options;
    // Such a machine would ignore every signed command. An older version instead halts at the upgrade.
    const isKnown = controlledVersion !== null && controlledVersion <= definition.version;
    if (isKnown && definesMay(definition, controlledVersion) === false) {
      throw new RaftError('WRONG_MACHINE', 'the group has access control, but this machine does not define `may`');
    }
    this.#replay = null;
    const machine = new ReplicatedMachine(definition, undefined, definition.hasPeople && new AccessTable());
    if (snapshot !== null) {
      const reader = new SectionReader();
      const restorer = machine.restorer(snapshot.index);
      for (let offset = 0; offset < snapshot.bytes;) {
        const chunk = await this.#source.call('readFeedSnapshot', { group: this.#group, snapshot, offset });
        if (chunk === null) return;
        offset += chunk.byteLength;
        reader.add(chunk);
        for (const section of reader.sections.splice(0)) restorer.add(section);
      }
      reader.end();
      restorer.end();
    }
    this.#replay = { machine, applied };
    this.#through = through;
    if (this.#dueResync !== null) this.#cursor = through;
    await this.#resyncIfDue();
  }

  async *#changesIn({ entries, proofs, generation }: Response<'entries'>): AsyncGenerator<FeedChange<Command, Result>> {
    const replay = this.#replay;
    if (replay === null) return;
    for (const [i, entry] of entries.entries()) {
      const isNew = entry.index > this.#through.index;
      const command = applyTo(replay.machine, entry, proofs[i]);
      const position = (replay.applied = positionOf(generation, entry));
      if (!isNew) {
        await this.#resyncIfDue();
        continue;
      }
      const change = command && replay.machine.commands.describe(command);
      if (change?.kind === 'applied') {
        this.#source.check();
        yield { ...this.#stepTo(position), ...change };
        this.#cursor = position;
        this.#source.consumed(`${this.#group} ${this.#options.feed}`, entry.index);
      }
      this.#through = position;
    }
  }

  async #resyncIfDue(): Promise<void> {
    const reason = this.#dueResync;
    const replay = this.#replay;
    const { index } = this.#cursor;
    if (reason === null || replay?.applied.index !== index) return;
    const { state, stateError } = replay.machine;
    if (stateError !== null) throw stateError;
    this.#source.check();
    await this.#options.resync?.({ ...this.#stepTo(this.#cursor), state, index, reason });
    this.#dueResync = null;
  }

  #stepTo(position: FeedPosition): CursorStep {
    const previous = this.#stored;
    this.#stored = encodeCursor(this.#group, position);
    return { previous, cursor: this.#stored };
  }
}

/**
 * Applies an entry, and returns the application's command in it, unless the group has skipped that.
 * @throws RaftError UPGRADE_REQUIRED, MACHINE_EXHAUSTED
 */
function applyTo<State, Command, Result>(
  machine: ReplicatedMachine<State, Command, Result>,
  entry: Entry,
  proof: Proof | undefined,
): AppliedCommand | null {
  const effect = machine.apply(entry, proof);
  if (effect?.kind === 'cannot-apply') throw effect.error;
  return effect?.command ?? null;
}
