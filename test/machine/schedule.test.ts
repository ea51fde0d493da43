/** Scheduled commands in the apply loop, in development mode and in `checkMachine`. */
import { expect, test } from 'vitest';
import { EditableMachine } from '../../src/features/development/editable-machine.ts';
import { definePersistentMachine } from '../../src/features/persistent-machine/define-persistent-machine.ts';
import { missingIds, isUnapplied } from '../../src/machine/log/command-ids.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import { duePayload, dueSession, haltingPayload, switchSession } from '../../src/machine/log/disguises.ts';
import { encodeCommand, encodeUpgrade, sessionId } from '../../src/machine/log/log-command.ts';
import type { ApplyContext, Due, MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { checkMachine } from '../../src/machines/check-machine.ts';
import { collectWarnings } from '../warnings.ts';
import { callEntry, type EntryOptions } from './log.ts';
import { guardedTimers, timers, withDue, withoutDue } from './timers.ts';

/** A replica of version 1, at the time 1000, that has applied the switch. */
class Replica<State> {
  machine: ReplicatedMachine<State, unknown, unknown>;
  readonly #code: MachineDefinition<State, unknown, unknown>;
  #index = 0;

  constructor(code: MachineDefinition<State, unknown, unknown>, switchOptions: Partial<EntryOptions> = {}) {
    this.#code = code;
    this.machine = new ReplicatedMachine(code);
    this.apply(encodeUpgrade({ version: 1 }));
    this.apply(haltingPayload, { session: switchSession('a', 1, 0), ...switchOptions });
  }

  apply(payload: Uint8Array, options: Partial<EntryOptions> = {}) {
    const index = ++this.#index;
    const session = sessionId('user', index);
    return this.machine.apply(callEntry(payload, { index, session, sequence: 1, elapsedMs: 0, ...options }));
  }

  propose(command: unknown) {
    return this.apply(encodeCommand(this.#code.forProposals(1), command));
  }

  due(elapsedMs = 0) {
    return this.apply(duePayload, { session: dueSession, elapsedMs });
  }

  restart(): void {
    const sections = [...this.machine.snapshot()];
    this.machine = new ReplicatedMachine(this.#code);
    this.machine.restore(sections);
  }

  get problem(): string | null {
    const next = this.machine.running.nextDue;
    return next.kind === 'failed' ? next.error.message : null;
  }
}

const counter = (due: (count: number) => Due<number> | null) =>
  defineMachine({ name: 'count', initial: 0, apply: (count, _: number) => ({ state: count + 1, result: null }), due });

test('C10 a due entry has no effect before the time, and none after the command', () => {
  const replica = new Replica(timers);
  replica.propose({ id: 'a', inMs: 100 });
  expect(replica.due(99)).toBeNull();
  replica.restart();
  expect(replica.due(1)).toMatchObject({ verdict: { kind: 'applied' } });
  expect(replica.due()).toBeNull();
  expect([replica.machine.state.log, replica.machine.minDurableCopies]).toEqual([['a rang'], null]);
});

test('a due entry is never reported as a lost command', () => {
  const entry = callEntry(duePayload, { index: 1, session: dueSession });
  expect(isUnapplied(entry, () => 0)).toBe(false);
  expect(missingIds({ sessions: [], entries: [entry] }, () => 0)).toEqual([]);
});

test.each([
  ['rejected', 'was rejected'],
  ['repeated', 'is due again'],
])('C11 a %s command runs once, also after a snapshot, until something else is due', (id, problem) => {
  const replica = new Replica(timers);
  replica.propose({ id, inMs: 0 });
  expect(replica.due()).not.toBeNull();
  replica.propose({ id: 'unrelated' });
  replica.restart();
  expect(replica.due()).toBeNull();
  expect(replica.problem).toContain(problem);
  replica.propose({ id });
  replica.propose({ id, inMs: 0 });
  expect(replica.due()).not.toBeNull();
});

test.each([
  ['alternate', (count: number) => count % 2, 3],
  ['end in a cycle', (count: number) => (count < 5 ? -count - 1 : count % 3), 10],
  ['all differ', (count: number) => count, 10_000],
])('C11 commands that %s do not loop', (_, commandAt, expected) => {
  const replica = new Replica(counter((count) => ({ at: 0, command: commandAt(count) })));
  for (let i = 0; i < expected + 5; i++) replica.due();
  expect(replica.machine.state).toBe(expected);
  expect(replica.problem).not.toBeNull();
});

test('C11 an upgrade retries a rejected command with the new reducer', () => {
  const apply: typeof withDue.apply = () => ({ state: { running: [], log: ['fixed'] }, result: null });
  const replica = new Replica(defineMachine({ ...withDue, version: 2, previous: timers, apply }));
  replica.propose({ id: 'rejected', inMs: 0 });
  replica.due();
  expect(replica.problem).toContain('the bell is broken');
  replica.apply(encodeUpgrade({ version: 2 }));
  replica.due();
  expect(replica.machine.state.log).toEqual(['fixed']);
});

test.each([{ at: NaN }, { at: new Date() }, { at: 0, command: new Map() }, 5])('reports a `due` of %o', (due) => {
  const replica = new Replica(counter(() => due as never));
  expect(replica.due()).toBeNull();
  expect(replica.problem).toContain('`due` has failed');
});

test('a member halts if `due` exhausts its stack', () => {
  const depth = (): number => depth() + 1;
  const replica = new Replica(counter(() => ({ at: depth(), command: 0 })));
  expect(replica.due()).toMatchObject({ error: { code: 'MACHINE_EXHAUSTED' } });
});

test.each([
  ['from a released leader', { versionLimit: 1 }],
  ['for a later version', { session: switchSession('a', 2, 0) }],
])('C12 a switch %s enables nothing', (_, options) => {
  const replica = new Replica(timers, options);
  replica.propose({ id: 'a', inMs: 0 });
  expect(replica.due()).toBeNull();
});

test('C12 code without `due` halts, unless a later version has removed it', () => {
  expect(new Replica(defineMachine(withoutDue)).due()).toMatchObject({ error: { code: 'UPGRADE_REQUIRED' } });
  const replica = new Replica(defineMachine({ ...withoutDue, version: 2, previous: timers }));
  replica.propose({ id: 'a', inMs: 0 });
  replica.apply(encodeUpgrade({ version: 2 }));
  expect(replica.due()).toBeNull();
});

function unused(): never {
  throw new Error('the disk has failed');
}

const bytes = {
  name: 'bytes',
  may: 'owner',
  due: (count: number) => (count === 0 ? { at: 1500, command: Uint8Array.of(7) } : null),
  create: () => ({
    state: 0,
    apply(command: Uint8Array, { isDue }: ApplyContext) {
      if (isDue) this.state += command[0] ?? 0;
      return command;
    },
    snapshot: unused,
    restore: unused,
  }),
};
const persistent = { ...bytes, open: unused, isStorageError: () => true };

test.each([
  ['byte', defineByteMachine<number>(bytes)],
  ['persistent', definePersistentMachine<number>(persistent)],
])('a %s machine applies its due command without a permission', (_, code) => {
  const replica = new Replica(code);
  for (const elapsedMs of [0, 500, 0]) replica.due(elapsedMs);
  expect(replica.machine.state).toBe(7);
});

test('a member halts if its database fails in `due`', () => {
  const replica = new Replica(definePersistentMachine<number>({ ...persistent, due: unused }));
  expect(replica.due()).toMatchObject({ error: { code: 'STORAGE_FAILED' } });
});

test('hot reload replays due entries with the edited `due`, also from a snapshot', () => {
  const warnings = collectWarnings();
  const once = (at: number) => counter((count) => (count === 0 ? { at, command: 0 } : null));
  const code = new EditableMachine(once(1100));
  const replica = new Replica(code);
  for (const elapsedMs of [100, 0]) replica.due(elapsedMs);
  replica.restart();
  expect(replica.machine.state).toBe(1);
  code.edit(once(2000));
  expect(replica.machine).toMatchObject({ state: 0, running: { nextDue: { at: 2000 } } });
  code.edit(counter(() => ({ at: 0, command: 0 })));
  expect(replica.machine).toMatchObject({ state: 1, running: { nextDue: { kind: 'failed' } } });
  expect(warnings).toEqual([expect.stringContaining('DUE_FAILED')]);
});

test('`checkMachine` applies due commands between the others, and after the last', () => {
  const commands = [{ id: 'a', inMs: 1500 }, { id: 'b', inMs: 1e10 }, { id: 'c' }];
  expect(checkMachine(guardedTimers, commands)).toEqual({ rejected: 0, divergences: [] });
  const between = [{ id: 'rejected', inMs: 1500 }, { id: 'b' }, { id: 'rejected' }];
  expect(checkMachine(timers, between).divergences).toMatchObject([{ kind: 'due', at: 1 }]);
  expect(checkMachine(timers, [{ id: 'repeated', inMs: 1e10 }]).divergences).toMatchObject([{ kind: 'due' }]);
});

test('`checkMachine` ends a repeating timer, and reports a `due` that reads the clock', () => {
  expect(
    checkMachine(
      counter((at) => ({ at, command: 0 })),
      [0],
    ).divergences,
  ).toEqual([]);
  const { divergences } = checkMachine(
    counter(() => ({ at: Date.now(), command: 0 })),
    [0],
  );
  expect(divergences).toContainEqual(expect.objectContaining({ kind: 'again', what: 'due.at' }));
});
