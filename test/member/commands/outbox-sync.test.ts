/** C1: the outbox step by step. What must be durable before a command is sent, reported or removed. */
import { describe, expect, test } from 'vitest';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import type { EntryEffect } from '../../../src/machine/apply/entry-phases.ts';
import type { KnownOutcome, SessionLookup } from '../../../src/machine/replicated-machine.ts';
import { Outbox } from '../../../src/member/commands/outbox.ts';
import { defaultProposalLimits } from '../../../src/member/member-options.ts';
import type { ProposalOutcome } from '../../../src/member/commands/proposal.ts';
import type { ProposalBatch } from '../../../src/member/commands/proposal-queue.ts';
import { type OutboxPolicy, Proposals } from '../../../src/member/commands/proposals.ts';
import type { OutboxChange } from '../../../src/storage/storage.ts';
import { MemoryOutbox } from '../../../toolkit/world/memory-disk.ts';

/** A store whose changes complete when the test says so. */
class SlowStore {
  readonly disk: MemoryOutbox = new MemoryOutbox();
  /** The number of sessions opened by all instances that used this store. */
  sessions = 0;
  readonly #issued: { readonly change: OutboxChange; readonly done: (error: RaftError | null) => void }[] = [];

  get outbox(): MemoryOutbox['content'] {
    return this.disk.content;
  }

  keep(change: OutboxChange, done: (error: RaftError | null) => void): void {
    this.#issued.push({ change, done });
  }

  /** The changes in flight. */
  get changes(): OutboxChange[] {
    return this.#issued.map(({ change }) => change);
  }

  complete(error: RaftError | null = null): OutboxChange {
    const issued = this.#issued.shift();
    if (issued === undefined) throw new Error('nothing is on its way');
    if (error === null) this.disk.change(issued.change);
    issued.done(error);
    return issued.change;
  }

  /** Discards the changes in flight. */
  crash(): void {
    this.#issued.length = 0;
  }
}

function run(store: SlowStore, policy: OutboxPolicy = 'all') {
  const proposals = new Proposals<number>(
    () => `s${++store.sessions}` as SessionId,
    { now: () => 0, wallTime: () => 0 },
    defaultProposalLimits,
    policy !== 'none' || store.outbox.commands.length > 0 ? new Outbox(store, 'strict') : null,
  );
  proposals.setOutboxPolicy(policy);
  const outcomes: ProposalOutcome<number>[] = [];
  const add = (byte: number) => proposals.add(Uint8Array.of(byte), 0, (outcome) => outcomes.push(outcome));
  return { proposals, outcomes, add };
}

const effect = (session: string, sequence: number, kind: 'applied' | 'forgotten' = 'applied'): EntryEffect<number> => ({
  kind: 'effect',
  session: session as SessionId,
  sequence,
  verdict: kind === 'applied' ? { kind, result: sequence } : { kind },
  command: null,
});

const sent = (proposals: Proposals<number>) => {
  const { session, sequence, known, payloads } = proposals.nextBatch(1) ?? {};
  return [session, sequence, known, payloads?.map(([byte]) => byte)];
};

const ship = (proposals: Proposals<number>): void => {
  const batch = proposals.nextBatch(1);
  if (batch === null) throw new Error('there is nothing to send');
  proposals.batchSent(batch);
};

/** Creates an outbox in which commands 1 and 2 have persisted sequence numbers in session `s1`. */
function placed() {
  const store = new SlowStore();
  const all = run(store);
  all.add(1);
  all.add(2);
  all.proposals.openSession(0);
  all.proposals.assignSequences();
  all.proposals.flush();
  store.complete();
  return { store, ...all };
}

describe('the outbox', () => {
  test('persists a new command together with its sequence number, and sends it during the write', () => {
    const store = new SlowStore();
    const { proposals, add } = run(store);
    add(1);
    proposals.openSession(0);
    proposals.assignSequences();
    proposals.flush();
    expect(store.changes).toMatchObject([
      { add: [{ number: 1, expires: null }], remove: [], placement: { session: 's1', next: 2, last: 1 } },
    ]);
    expect(sent(proposals)).toEqual(['s1', 1, 0, [1]]);
    ship(proposals);
    // Commands added during the write are stored with the next change.
    add(2);
    add(3);
    proposals.assignSequences();
    proposals.flush();
    expect(sent(proposals)).toEqual(['s1', 2, 0, [2]]);
    expect(store.changes).toHaveLength(1);
    store.complete();
    proposals.flush();
    expect(store.changes).toMatchObject([
      { add: [{ number: 2 }, { number: 3 }], remove: [], placement: { session: 's1', next: 4, last: 3 } },
    ]);
  });

  test('sends a command that was stored without a sequence number only after that number is persisted', () => {
    for (const isOnItsWay of [false, true]) {
      const store = new SlowStore();
      const { proposals, add } = run(store);
      add(1);
      proposals.flush();
      if (!isOnItsWay) store.complete();
      add(2);
      proposals.openSession(0);
      proposals.assignSequences();
      expect(proposals.nextBatch(1)).toBeNull();
      if (isOnItsWay) store.complete();
      proposals.assignSequences();
      proposals.flush();
      expect(proposals.nextBatch(1)).toBeNull();
      expect(store.complete()).toMatchObject({ add: [{ number: 2 }], placement: { session: 's1', next: 3, last: 2 } });
      expect(sent(proposals)).toEqual(['s1', 1, 0, [1]]);
    }
  });

  test('does not store a command that completes before the outbox is written', () => {
    const store = new SlowStore();
    const { proposals, add } = run(store);
    proposals.openSession(0);
    for (const number of [1, 2, 3]) {
      add(number);
      proposals.assignSequences();
      expect(sent(proposals)).toEqual(['s1', number, number - 1, [number]]);
      ship(proposals);
      // The member commits with its own log write.
      proposals.flush(true);
      proposals.tick(true);
      proposals.observe(effect('s1', number), number);
      proposals.flush();
      proposals.tick();
    }
    expect(store.changes).toEqual([]);
    // A command that has no outcome after that write is stored.
    add(4);
    proposals.assignSequences();
    ship(proposals);
    proposals.flush(true);
    expect(store.changes).toEqual([]);
    proposals.flush();
    expect(store.complete()).toMatchObject({
      add: [{ number: 4 }],
      remove: [],
      placement: { session: 's1', next: 5, last: 4 },
    });
    expect(run(store).proposals.list).toMatchObject([{ sequence: 4 }]);
    // A command that is not in the log yet is stored immediately.
    add(5);
    proposals.assignSequences();
    proposals.flush(true);
    expect(store.complete()).toMatchObject({ add: [{ number: 5 }] });
  });

  test('after a quota error retries storing a sent command, and rejects unsent commands', () => {
    const store = new SlowStore();
    const { proposals, outcomes, add } = run(store);
    proposals.openSession(0);
    add(1);
    proposals.assignSequences();
    ship(proposals);
    add(2);
    proposals.flush();
    const noRoom = new RaftError('QUOTA_EXCEEDED', 'there is no room');
    store.complete(noRoom);
    expect(outcomes).toEqual([{ kind: 'failed', error: noRoom }]);
    expect(proposals.list).toMatchObject([{ sequence: 1, outboxState: 'persisting' }]);
    proposals.tick();
    expect(store.complete()).toMatchObject({
      add: [{ number: 1 }],
      placement: { session: 's1', next: 2, last: 1 },
    });
    expect(run(store).proposals.list).toMatchObject([{ sequence: 1 }]);
  });

  test('acknowledges an outcome to the group only after the command is removed from the store', () => {
    const { store, proposals } = placed();
    ship(proposals);
    ship(proposals);
    proposals.observe(effect('s1', 1), 5);
    proposals.inFlight.rewind();
    expect(sent(proposals)).toEqual(['s1', 2, 0, [2]]);
    proposals.tick();
    expect(sent(proposals)).toEqual(['s1', 2, 0, [2]]);
    expect(store.complete()).toMatchObject({ remove: [1] });
    expect(sent(proposals)).toEqual(['s1', 2, 1, [2]]);
  });

  test('clears its sequence numbers when the session expires, before it confirms a withdrawal', () => {
    const { store, proposals, outcomes } = placed();
    ship(proposals);
    const [first] = proposals.list;
    proposals.observe(effect('s1', 1, 'forgotten'), 5);
    const error = new RaftError('ABORTED', 'not wanted any more');
    expect(first?.withdraw(error)).toBe(true);
    proposals.flush();
    expect(outcomes).toEqual([]);
    expect(store.complete()).toEqual({ add: [], remove: [1], placement: null });
    expect(outcomes).toEqual([{ kind: 'failed', error }]);
    // The remaining command restarts at sequence number 1, both now and after a crash.
    proposals.openSession(6);
    proposals.assignSequences();
    proposals.flush();
    store.complete();
    expect(sent(proposals)).toEqual(['s2', 1, 0, [2]]);
    const { proposals: next } = run(store);
    next.continueSession(0);
    expect(sent(next)).toEqual(['s2', 1, 0, [2]]);
  });

  test('retains the sequence numbers of a new session when a write for the previous session exceeds the quota', () => {
    const store = new SlowStore();
    const { proposals, add } = run(store);
    const unwanted = new RaftError('ABORTED', 'not wanted any more');
    const first = add(1);
    proposals.flush();
    store.complete();
    proposals.openSession(0);
    proposals.assignSequences();
    proposals.flush();
    // The session expires while the sequence number of the command is being written.
    proposals.observe(effect('s1', 1, 'forgotten'), 5);
    expect(first.withdraw(unwanted)).toBe(true);
    const second = add(2);
    proposals.openSession(6);
    proposals.assignSequences();
    ship(proposals);
    store.complete(new RaftError('QUOTA_EXCEEDED', 'there is no room'));
    expect(second.withdraw(unwanted)).toBe(false);
  });

  test('after a restart finishes stored commands in their old session, and opens a new session for new commands', () => {
    const { store, proposals, add: addBefore } = placed();
    ship(proposals);
    proposals.observe(effect('s1', 1), 5);
    proposals.tick();
    store.complete();
    // This command is sent and applied, but never reaches the outbox.
    addBefore(9);
    proposals.assignSequences();
    const { proposals: next, add } = run(store);
    expect(next.list.map(({ payload, sequence, outboxState }) => [...payload, sequence, outboxState])).toEqual([
      [2, 2, 'persisted'],
    ]);
    // Nothing is sent until the replica has caught up with the group.
    expect([next.wantsToContinue, next.nextBatch(1)]).toEqual([true, null]);
    next.continueSession(1);
    expect(sent(next)).toEqual(['s1', 2, 1, [2]]);
    add(3);
    next.assignSequences();
    ship(next);
    expect(next.nextBatch(1)).toBeNull();
    next.observe(effect('s1', 2), 6);
    next.observe(effect('s1', 3), 7);
    expect([next.wantsSession, next.list.length]).toEqual([true, 1]);
    next.openSession(7);
    next.assignSequences();
    expect(sent(next)).toEqual(['s2', 1, 0, [3]]);
  });

  test('reports an unknown outcome after session expiry only for commands that may have been sent', () => {
    const { store, proposals, outcomes, add } = placed();
    add(3);
    proposals.flush();
    store.complete();
    proposals.assignSequences();
    proposals.flush();
    // The sequence number of command 3 is not persisted yet, so it was not sent.
    proposals.recover({ lastOf: () => 0, outcomeOf: () => null, isForgotten: () => true });
    const unknown = { kind: 'failed', error: { code: 'SESSION_FORGOTTEN', outcome: 'unknown' } };
    expect(outcomes).toMatchObject([unknown, unknown]);
    expect(proposals.list.map(({ payload, sequence }) => [...payload, sequence])).toEqual([[3, null]]);
    store.complete();
    proposals.tick();
    expect(store.complete()).toEqual({ add: [], remove: [1, 2], placement: null });
    proposals.openSession(9);
    proposals.assignSequences();
    proposals.flush();
    store.complete();
    expect(sent(proposals)).toEqual(['s2', 1, 0, [3]]);
  });

  test('lists the commands of a closed tab only while this tab delivers them', () => {
    const { proposals, add } = run(new SlowStore());
    add(9);
    for (const count of [3, 1]) {
      const left = run(new SlowStore());
      for (let i = 0; i < count; i++) left.add(i);
      const exclude = proposals.include(left.proposals);
      expect(proposals.list).toHaveLength(1 + count);
      exclude();
    }
  });

  test('reports a fatal storage error, after which the unconfirmed command has an unknown outcome', () => {
    const store = new SlowStore();
    const { proposals, outcomes, add } = run(store);
    const failures: RaftError[] = [];
    proposals.listener = {
      changed: () => undefined,
      failed: (error) => failures.push(error),
      storesCommit: () => true,
    };
    add(1);
    proposals.flush();
    const lost = new RaftError('STORAGE_LOST', 'another tab has it');
    store.complete(lost);
    expect([failures, outcomes]).toEqual([[lost], []]);
    // It is unknown whether the command is in the store.
    proposals.failAll((outcome) => new RaftError('STORAGE_LOST', 'another tab has it', { outcome }));
    expect(outcomes).toMatchObject([{ error: { code: 'STORAGE_LOST', outcome: 'unknown' } }]);
  });

  test('C1 on close fails unsent commands as unknown if they may be stored, and otherwise as not-done', () => {
    const store = new SlowStore();
    const { proposals, outcomes, add } = run(store);
    add(1);
    proposals.flush();
    store.complete();
    add(2);
    proposals.flush();
    add(3);
    proposals.failAll((outcome) => new RaftError('CLOSED', 'it was closed', { outcome }));
    const kept = 'it was closed; the command is in the outbox, and will be sent when this tab reopens the group';
    expect(outcomes).toMatchObject([
      { error: { outcome: 'unknown', message: kept } },
      { error: { outcome: 'unknown', message: 'it was closed' } },
      { error: { outcome: 'not-done', message: 'it was closed' } },
    ]);
    store.complete();
    expect(run(store).proposals.pending).toBe(2);
  });

  test('fails the stored but unsent commands of a removed member as not-done', () => {
    const store = new SlowStore();
    const { proposals, outcomes, add } = run(store);
    add(1);
    proposals.flush();
    store.complete();
    proposals.failAll((outcome) => new RaftError('REMOVED', 'it was removed', { outcome }), false);
    expect(outcomes).toMatchObject([{ error: { code: 'REMOVED', outcome: 'not-done' } }]);
  });
});

/** An entry of the model log: a command, or the expiry of a session if `id` is 0. */
interface LogEntry {
  readonly session: SessionId;
  readonly sequence: number;
  readonly known: number;
  readonly id: number;
}

/** A model of the session table in the replicated state. */
class Sessions implements SessionLookup<number> {
  readonly done: number[] = [];
  readonly #outcomes = new Map<string, KnownOutcome<number>>();
  readonly #last = new Map<SessionId, number>();
  readonly #forgotten = new Set<SessionId>();
  applied = 0;

  apply({ session, sequence, known, id }: LogEntry): EntryEffect<number> {
    this.applied++;
    const last = this.lastOf(session);
    const answer = (verdict: EntryEffect<number>['verdict']): EntryEffect<number> => ({
      ...{ kind: 'effect', session, sequence, verdict, command: null },
    });
    if (id === 0) this.#forgotten.add(session);
    if (this.#forgotten.has(session)) return answer({ kind: 'forgotten' });
    if (sequence <= last) return answer({ kind: 'repeated' });
    if (sequence > last + 1) return answer({ kind: 'early', expected: last + 1 });
    for (let i = 1; i <= known; i++) this.#outcomes.delete(`${session} ${i}`);
    const verdict = { kind: 'applied', result: id } as const;
    this.#last.set(session, sequence);
    this.#outcomes.set(`${session} ${sequence}`, { index: this.applied, verdict });
    this.done.push(id);
    return answer(verdict);
  }

  lastOf(session: SessionId): number {
    return this.#last.get(session) ?? 0;
  }

  outcomeOf(session: SessionId, sequence: number): KnownOutcome<number> | null {
    return this.isForgotten(session) ? null : (this.#outcomes.get(`${session} ${sequence}`) ?? null);
  }

  isForgotten(session: SessionId): boolean {
    return this.#forgotten.has(session);
  }
}

const policies = ['all', 'requested', 'requested', 'requested', 'none'] as const;

/** A tab that randomly submits, proposes, withdraws, closes, crashes and reopens, on a disk that is sometimes full. */
class RestlessTab {
  readonly #random: Random;
  readonly #isBusy: boolean;
  readonly #store = new SlowStore();
  readonly #log: LogEntry[] = [];
  readonly #wire: ProposalBatch[] = [];
  #sessions = new Sessions();
  #proposals: Proposals<number>;
  #isWithoutOutbox = false;
  #given = 0;
  /** The instance that has added each command. */
  readonly #instances = new Map<number, object>();
  /** The outcome reported for each command. `kept` has the commands that were persisted when their instance ended. */
  readonly told = new Map<number, ProposalOutcome<number>>();
  readonly kept = new Set<number>();

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#isBusy = seed % 2 === 0;
    this.#proposals = this.#open();
  }

  #chance(perCent: number): boolean {
    return this.#random.below(100) < perCent;
  }

  #tell(id: number, outcome: ProposalOutcome<number>): void {
    expect(this.told.has(id), `command ${id} ended before`).toBe(false);
    this.told.set(id, outcome);
    // Later commands do not wait for one whose session has expired.
    if (outcome.kind === 'failed' && outcome.error.code === 'SESSION_FORGOTTEN') this.#instances.set(id, {});
    if (outcome.kind === 'applied') expect(outcome.result).toBe(id);
  }

  #open(): Proposals<number> {
    const { proposals } = run(this.#store, policies[this.#random.below(policies.length)]);
    for (const one of proposals.restored) {
      const id = idOf(one.payload);
      // The previous instance may have reported an unknown outcome.
      this.told.delete(id);
      one.whenSettled((outcome) => this.#tell(id, outcome));
    }
    this.#proposals = proposals;
    this.#isWithoutOutbox = false;
    this.#replace();
    return proposals;
  }

  /** Switches to a replica restored from a snapshot, which may be older or newer than the previous state. */
  #replace(): void {
    this.#sessions = new Sessions();
    const snapshot = this.#random.below(this.#log.length + 1);
    for (const entry of this.#log.slice(0, snapshot)) this.#sessions.apply(entry);
    this.#proposals.recover(this.#sessions);
  }

  #apply(count = Number.POSITIVE_INFINITY): void {
    const { applied } = this.#sessions;
    for (const entry of this.#log.slice(applied, applied + count))
      this.#proposals.observe(this.#sessions.apply(entry), this.#sessions.applied);
  }

  /** See `Forwarding.forward`. */
  #send(): void {
    const proposals = this.#proposals;
    if (proposals.wantsToContinue) {
      this.#apply();
      if (proposals.session !== null) proposals.continueSession(this.#sessions.lastOf(proposals.session));
    }
    if (proposals.wantsSession) proposals.openSession(0);
    proposals.assignSequences();
    const batch = proposals.nextBatch(this.#random.below(6));
    if (batch === null) return;
    proposals.batchSent(batch);
    this.#wire.push(batch);
  }

  #deliver(): void {
    const [batch] = this.#wire.splice(this.#random.below(this.#wire.length), 1);
    const { session, sequence, known, payloads = [] } = batch ?? { session: '' as SessionId, sequence: 0, known: 0 };
    if (this.#chance(80))
      payloads.forEach((payload, i) => this.#log.push({ session, sequence: sequence + i, known, id: idOf(payload) }));
  }

  #end(isClosed: boolean): void {
    for (const { outboxState, payload } of this.#proposals.list)
      if (outboxState === 'persisted') this.kept.add(idOf(payload));
    if (isClosed) this.#proposals.failAll((outcome) => new RaftError('CLOSED', 'it was closed', { outcome }));
    while (this.#store.changes.length > 0 && (isClosed || this.#chance(50))) this.#store.complete();
    this.#store.crash();
    this.#open();
  }

  #give(): void {
    const id = ++this.#given;
    this.#instances.set(id, this.#proposals);
    const outbox = this.#chance(50) ? {} : undefined;
    this.#proposals.add(Uint8Array.of(id >> 8, id & 255), 0, (outcome) => this.#tell(id, outcome), { outbox });
  }

  /** Releases or reacquires the outbox, as a page does when it enters or leaves the back-forward cache. */
  #giveUpOutbox(): void {
    const proposals = this.#proposals;
    if (this.#isWithoutOutbox) {
      this.#store.crash();
      proposals.moveTo(new Outbox(this.#store, 'strict'));
      const notKept = proposals.list.filter(
        ({ sequence, needsOutbox, outboxState }) => sequence === null && needsOutbox && outboxState === 'not-persisted',
      );
      expect(notKept).toEqual([]);
    }
    this.#isWithoutOutbox = !this.#isWithoutOutbox && proposals.detachOutbox();
    if (!this.#isWithoutOutbox) return;
    this.#give();
    this.#send();
  }

  step(): void {
    const proposals = this.#proposals;
    const next = this.#random.below(100);
    if (next < (this.#isBusy ? 20 : 4)) {
      this.#give();
    } else if (next >= 20 && next < 26) {
      const { list } = proposals;
      const chosen = list[this.#random.below(list.length)];
      // If its removal is lost, it is reported as unknown, and can be applied after later commands.
      if (chosen?.withdraw(new RaftError('ABORTED', 'not wanted', { outcome: 'not-done' })))
        this.#instances.set(idOf(chosen.payload), {});
    } else if (next < 45) this.#send();
    else if (next < 60) this.#deliver();
    else if (next < 72) this.#apply(this.#random.below(4));
    else if (next < 78) proposals.tick();
    else if (next < 92 && this.#store.changes.length > 0)
      this.#store.complete(this.#chance(20) ? new RaftError('QUOTA_EXCEEDED', 'there is no room') : null);
    else if (next < 93) proposals.inFlight.rewind();
    else if (next < 94 && proposals.session !== null)
      this.#log.push({ session: proposals.session, sequence: 0, known: 0, id: 0 });
    else if (next < 96) this.#end(this.#chance(50));
    else if (next < 97) this.#replace();
    else if (next < 98 && this.#chance(20)) proposals.setOutboxPolicy('all');
    else this.#giveUpOutbox();
    this.#proposals.flush();
  }

  /** Sorts the commands of each instance among their places. An instance's last ones can arrive after the next's. */
  inOrder(ids: readonly number[]): readonly number[] {
    const rest = [...ids].sort((one, other) => one - other);
    const takeNext = (id: number): number[] =>
      rest.splice(
        rest.findIndex((other) => this.#instances.get(other) === this.#instances.get(id)),
        1,
      );
    return ids.flatMap(takeNext);
  }

  /** Runs without faults until no command is pending, and returns the ids of the applied commands. */
  settle(): readonly number[] {
    // A withdrawn command is not pending, but its removal can wait for a tick after the disk was full.
    while (this.#store.changes.length > 0) this.#store.complete();
    this.#proposals.tick();
    for (let i = 0; i < 200 && this.#proposals.pending + this.#store.changes.length > 0; i++) {
      this.#proposals.tick();
      while (this.#store.changes.length > 0) this.#store.complete();
      this.#proposals.inFlight.rewind();
      this.#send();
      while (this.#wire.length > 0) this.#deliver();
      this.#apply();
    }
    expect(this.#proposals.pending).toBe(0);
    this.#apply();
    return this.#sessions.done;
  }
}

const idOf = ([high = 0, low = 0]: Uint8Array): number => 256 * high + low;

test('C1 under random crashes and faults, each command is applied at most once and its reported outcome is correct', () => {
  for (let seed = 1; seed <= 400; seed++) {
    const tab = new RestlessTab(seed);
    for (let i = 0; i < 300; i++) tab.step();
    const done = tab.settle();
    expect(new Set(done).size, `seed ${seed}`).toBe(done.length);
    for (const [id, outcome] of tab.told) {
      const isOpen = outcome.kind === 'failed' && outcome.error.outcome === 'unknown';
      if (!isOpen) expect(done.includes(id), `seed ${seed}, command ${id}`).toBe(outcome.kind === 'applied');
    }
    expect(done, `the order of seed ${seed}`).toEqual(tab.inOrder(done));
    for (const id of tab.kept) expect(tab.told.has(id), `seed ${seed}, command ${id}, which was kept`).toBe(true);
  }
});
