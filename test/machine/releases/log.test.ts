/** What a log and a snapshot mean to code with and without each release. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { encodeOperation } from '../../../src/features/access-control/table/operations.ts';
import type { HostId } from '../../../src/ids.ts';
import { founding } from '../../../src/machine/apply/access-control-start.ts';
import { convertPayload } from '../../../src/machine/define/command-conversion.ts';
import { duePayload, dueSession, haltingPayload, switchSession } from '../../../src/machine/log/disguises.ts';
import { decodeCommand } from '../../../src/machine/log/entries.ts';
import {
  encodeCommand,
  encodePayload,
  encodeUpgrade,
  maxVersion,
  sessionId,
} from '../../../src/machine/log/log-command.ts';
import type { ApplyContext, MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { markSession } from '../../../src/machine/releases/fingerprint.ts';
import { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { checkMachine } from '../../../src/machines/check-machine.ts';
import { CarriedRights } from '../../../src/server/hosting/recovery/carried-rights.ts';
import { callEntry, type EntryOptions } from '../log.ts';
import { fingerprintOf, fork, type ListMachine, plain, release } from './lists.ts';

type AnyMachine = MachineDefinition<unknown, unknown, unknown>;
/** Builds the entry at an index. Each has a session of its own. */
type Step = (index: number) => Entry;

const sent =
  (by: AnyMachine, payload: Uint8Array, place?: Partial<EntryOptions>): Step =>
  (index) =>
    callEntry(payload, {
      index,
      sequence: 1,
      session: markSession(sessionId(`s${index}`, 0), by.fingerprint),
      ...place,
    });
const write = (by: AnyMachine, item: string): Step => sent(by, encodeCommand(by, item));
const upgrade = (by: AnyMachine, to: AnyMachine = by): Step => sent(by, encodeUpgrade(to));
/** An entry that sets the group's version, and names no release: every member rejects it. */
const start = (version: number): Step =>
  sent(plain('0'), encodePayload({ kind: 'command', version: maxVersion, body: new Uint8Array(0) }), {
    versionLimit: version,
  });

/** Applies a log until the code halts. */
function replay(code: AnyMachine, ...steps: readonly Step[]) {
  const machine = new ReplicatedMachine(code);
  const outcomes: string[] = [];
  for (const [i, step] of steps.entries()) {
    const effect = machine.apply(step(i + 1));
    if (effect?.kind === 'cannot-apply') return { machine, outcomes, haltedAt: i + 1, error: effect.error };
    outcomes.push(effect?.verdict.kind ?? 'ignored');
  }
  return { machine, outcomes, haltedAt: null, error: null };
}

function restore(code: AnyMachine, source: { readonly machine: ReplicatedMachine<unknown, unknown, unknown> }) {
  const machine = new ReplicatedMachine(code);
  machine.restore(source.machine.snapshot());
  return machine;
}

const { root, a, b, merged } = fork();
const lacks = (label: string): object => ({
  code: 'UPGRADE_REQUIRED',
  message: expect.stringContaining(fingerprintOf(label)) as string,
});

describe('a log', () => {
  test('C21 halts another release of the same number at the first command, before its reducer or the time runs', () => {
    const { machine, haltedAt, error } = replay(a, write(b, 'x'));
    expect({ haltedAt, error }).toMatchObject({ haltedAt: 1, error: lacks('b') });
    expect([machine.state, machine.time, machine.version, machine.digest()]).toEqual([['a'], null, null, null]);
    expect(error?.userMessage).not.toMatch(/reload/i);
  });

  test('C21 halts another branch at the upgrade, with the state before it', () => {
    const { machine, haltedAt, error } = replay(a, write(root, 'x'), upgrade(b), write(b, 'y'));
    expect({ haltedAt, error }).toMatchObject({ haltedAt: 2, error: lacks('b') });
    expect(machine.state).toEqual(['1', '1:x', '1>a']);
  });

  test('C21 records the release of an upgrade that keeps the version, which a new page sends', () => {
    expect(replay(a, upgrade(b)).error).toMatchObject(lacks('b'));
    expect(replay(merged, upgrade(b), write(a, 'x')).outcomes).toEqual(['applied', 'rejected']);
    // Once the release is known, another branch's page halts nobody.
    expect(replay(a, upgrade(a), upgrade(b), write(b, 'x')).outcomes).toEqual(['applied', 'applied', 'rejected']);
  });

  test('C21 halts code that has no release of the number, although its own is higher', () => {
    expect(replay(release('c', 1005), start(1002)).haltedAt).toBe(1);
    expect(replay(release('c', 1005), write(plain('0'), 'x')).error?.message).toContain('--adopt');
  });

  test.each([1002, 2000])('C21 halts code of version %i without a fingerprint', (version) => {
    const code = plain('0', { version });
    expect(replay(code, write(a, 'x')).error).toMatchObject(lacks('a'));
    expect(replay(code, write(plain('0'), 'x'), upgrade(a)).error).toMatchObject(lacks('a'));
  });

  test('C21 halts a release where code without a fingerprint has used its number', () => {
    const other = plain('0', { version: 1002 });
    expect(replay(a, write(other, 'x')).error?.message).toContain('--adopt');
    expect(replay(a, write(root, 'x'), upgrade(plain('0', { version: 1002 }))).outcomes).toEqual([
      'applied',
      'rejected',
    ]);
  });

  test('C21 halts a release at an upgrade from code without a fingerprint, to a number that it has skipped', () => {
    expect(replay(release('c', 1005, [root]), write(root, 'x'), upgrade(plain('0', { version: 1002 }))).haltedAt).toBe(
      2,
    );
  });

  test('a tagged command halts no machine without a fingerprint that is in use, or has a low version', () => {
    const tagged = (version: number): Step => sent(a, encodePayload({ kind: 'command', version, body: a.encode('x') }));
    const code = plain('0', { version: 1002 });
    expect(replay(code, write(code, 'x'), tagged(1002)).outcomes).toEqual(['applied', 'rejected']);
    expect(replay(plain('0'), tagged(1)).outcomes).toEqual(['rejected']);
  });

  test.each([
    ['a', a],
    ['b', b],
  ] as const)('C22 a merge applies and migrates the branch %s with that branch', (label, branch) => {
    const log = [write(root, 'x'), upgrade(branch), write(branch, 'y'), upgrade(merged), write(merged, 'z')];
    const expected = ['1', '1:x', `1>${label}`, `${label}:y`, `${label}>f`, 'f:z'];
    expect(replay(merged, ...log).machine.state).toEqual(expected);
    expect(replay(merged, ...log.slice(0, 3)).machine.state).toEqual(expected.slice(0, -1));
    expect(replay(merged, write(branch, 'y')).machine.state).toEqual([label, `${label}:y`, `${label}>f`]);
  });

  test('C22 a skipped release migrates along the path of the upgrade, also in later code', () => {
    const later = release('e', 1004, [b, merged]);
    const { machine } = replay(later, write(root, 'x'), upgrade(merged), write(merged, 'y'));
    expect(machine.state).toEqual(['1', '1:x', '1>a', 'a>f', 'f:y', 'f>e']);
  });

  test('C22 rejects an upgrade to a release that does not descend from the running one', () => {
    const b2 = release('b2', 1003, [b]);
    const { outcomes, machine } = replay(release('e', 1004, [a, b2]), write(a, 'x'), upgrade(b2), write(a, 'y'));
    expect(outcomes).toEqual(['applied', 'rejected', 'applied']);
    expect(machine.version).toBe(1002);
  });

  test("an earlier release's upgrade from an outbox resolves in the sender's ancestors", () => {
    const b2 = release('b2', 1003, [b]);
    const { machine } = replay(release('e', 1004, [a, b2]), write(root, 'x'), upgrade(b2, b), write(b, 'y'));
    expect(machine.state).toEqual(['1', '1:x', '1>b', 'b:y', 'b>b2', 'b2>e']);
  });

  test('a failed migration rejects the upgrade, and reports MIGRATION_FAILED', () => {
    const broken = release('c', 1002, [root], { migrate: () => undefined as never });
    const { machine, outcomes } = replay(broken, write(root, 'x'), upgrade(broken), write(root, 'y'));
    expect(outcomes).toEqual(['applied', 'rejected', 'applied']);
    expect(machine.stateError).toMatchObject({ code: 'MIGRATION_FAILED' });
  });

  test('an instance that runs without a log, as for a tool, takes its release from the first command', () => {
    const instance = merged.create(1002);
    instance.apply(b.encode('x'), { version: 1002 } as ApplyContext);
    expect(instance.state).toEqual(['b', 'b:x', 'b>f']);
  });

  test('C20 a log-only member follows the version and the sessions', () => {
    const log = [write(root, 'x'), upgrade(b), write(a, 'y'), write(b, 'z')];
    const { machine } = replay(statelessMachine, ...log);
    expect([machine.version, machine.sessionProgress]).toEqual([1002, replay(b, ...log).machine.sessionProgress]);
  });
});

describe('an adopted machine', () => {
  const first = plain('01');
  const second = plain('02', { version: 2, previous: first, migrate: (items) => [...(items as string[]), '01>02'] });
  const code = release('a', 1001, [second]);

  test('C20 keeps its commands, snapshots and digests, until the upgrade to a release', () => {
    const log = [write(first, 'x'), upgrade(code, second), write(second, 'y')];
    for (const length of [1, 2, 3]) {
      const [old, current] = [second, code].map((each) => replay(each, ...log.slice(0, length)).machine);
      expect([...(current?.snapshot() ?? [])]).toEqual([...(old?.snapshot() ?? [])]);
      expect(current?.digest()?.work.advance(Infinity)).toBe(old?.digest()?.work.advance(Infinity));
    }
    expect(convertPayload(code, encodeCommand(code, 'z'), 1)).toEqual(encodeCommand(first, 'z'));
    expect(convertPayload(code, encodeCommand(first, 'z'), 1001)).toEqual(encodeCommand(code, 'z'));
  });

  test('upgrades from each of its versions, from a log or a snapshot', () => {
    const expected = ['01', '01:x', '01>02', '02>a'];
    expect(replay(code, write(first, 'x'), upgrade(code)).machine.state).toEqual(expected);
    expect(restore(code, replay(first, write(first, 'x'))).state).toEqual(expected);
  });

  test('runs its own migration before that of a release, also on a state that equals a later `initial`', () => {
    const counter = { name: 'counter', initial: 0, apply: (count: number) => ({ state: count, result: null }) };
    const v1 = defineMachine(counter);
    const v2 = defineMachine({ ...counter, version: 2, previous: v1, migrate: (count) => count + 100 });
    const released = defineMachine({ ...counter, version: 1001, fingerprint: fingerprintOf('a'), previous: v2 });
    expect(replay(released, write(v1, 'x'), upgrade(released)).machine.state).toBe(100);
  });

  test('converts a command between its own versions', () => {
    const louder = plain('02', { version: 2, previous: first, migrateCommand: (item) => `${String(item)}!` });
    const released = release('a', 1001, [louder]);
    expect(convertPayload(released, encodeCommand(first, 'z'), 2)).toEqual(encodeCommand(louder, 'z!'));
    expect(convertPayload(released, encodeCommand(first, 'z'), 1001)).toEqual(encodeCommand(released, 'z!'));
  });

  test('C21 halts where the deployed code had a later version than the adopted one', () => {
    const early = release('a', 1001, [first]);
    expect(replay(early, write(first, 'x'), upgrade(second)).error?.message).toContain('--adopt');
    expect(() => restore(early, replay(second, write(second, 'x')))).toThrow('--adopt');
  });
});

describe('a snapshot', () => {
  test('C21 opens only in code that has its release', () => {
    const source = replay(b, write(root, 'x'), upgrade(b));
    for (const code of [a, plain('0', { version: 1002 }), release('c', 1005)]) {
      expect(() => restore(code, source)).toThrow(expect.objectContaining(lacks('b')) as Error);
    }
    const restored = restore(merged, source);
    expect(restored.apply(write(a, 'y')(3))).toMatchObject({ verdict: { kind: 'rejected' } });
    expect(restored.state).toEqual(['1', '1:x', '1>b', 'b>f']);
  });

  test('C21 has no state before the log has named a release, so the next entry still can', () => {
    const restored = restore(b, replay(a, start(1002)));
    expect(restored.digest()).toBeNull();
    restored.apply(write(b, 'x')(2));
    expect(restored.state).toEqual(['b', 'b:x']);
    expect(() => restore(plain('0', { version: 1002 }), replay(a, start(1002)))).toThrow(RaftError);
  });

  test('C21 is refused if it has a state of the same number from code without a fingerprint', () => {
    const other = plain('0', { version: 1002 });
    expect(() => restore(a, replay(other, write(other, 'x')))).toThrow('--adopt');
  });

  test('C21 is refused if it has a state of an earlier version from code that was not adopted', () => {
    expect(() => restore(a, replay(plain('0'), write(plain('0'), 'x')))).toThrow('--adopt');
  });

  test('is refused if it ends before the name of its release', () => {
    expect(() => a.restorer(1002, 1002).end()).toThrow('truncated snapshot');
  });

  test('of a group without any entry opens in a release, whichever code has written it', () => {
    expect(restore(a, replay(plain('0'))).state).toEqual(['a']);
  });
});

describe('branches that differ in `due`', () => {
  const due = (items: string[]) => (items.length === 1 ? { at: 0, command: 'due' } : null);
  const timed = release('a', 1002, [root], { due });
  const both = release('f', 1003, [timed, b]);
  const enable = (by: ListMachine): Step =>
    sent(by, haltingPayload, {
      session: switchSession('device', 1002, 0, timed.fingerprint),
      versionLimit: maxVersion,
    });
  const dueEntry = sent(timed, duePayload, { session: dueSession, versionLimit: 1002 });

  test('C22 the switch names the release, whose scheduled commands then run', () => {
    const log = [start(1002), enable(timed), dueEntry];
    expect(replay(both, ...log).machine.state).toEqual(['a', 'a:due', 'a>f']);
    expect(replay(b, ...log).error).toMatchObject(lacks('a'));
  });

  test("C22 another branch's switch neither halts a release nor gives it scheduled commands", () => {
    for (const code of [b, both]) {
      const { machine, haltedAt } = replay(code, upgrade(b), enable(timed), dueEntry, write(b, 'x'));
      expect([haltedAt, machine.definition.hasDue?.(1002) ?? false]).toEqual([null, false]);
      expect((machine.state as string[]).slice(0, 2)).toEqual(['b', 'b:x']);
    }
  });

  test('C21 no scheduled command runs before the log has named the release', () => {
    const early = sent(root, haltingPayload, { session: switchSession('device', 1001, 0), versionLimit: maxVersion });
    expect(replay(timed, start(1002), early, dueEntry).machine.state).toEqual(['a']);
  });
});

describe('branches that differ in `may`', () => {
  const guarded = release('a', 1002, [root], { may: 'editor' });
  const begin = (version: number): Step =>
    sent(guarded, encodePayload({ kind: 'access-control', version, body: new Uint8Array(0) }), {
      session: founding,
      versionLimit: 1002,
    });

  test('C22 the one without it halts at the start of access control, before it accepts an unsigned command', () => {
    for (const version of [1, 1002]) expect(replay(b, begin(version), write(b, 'x')).haltedAt).toBe(1);
    expect(replay(b, begin(1003), write(b, 'x')).outcomes).toEqual(['ignored', 'applied']);
  });

  test('C22 the one with it halts at an unsigned command of the other, and applies none of its own', () => {
    expect(replay(guarded, write(b, 'x')).error).toMatchObject(lacks('b'));
    expect(replay(guarded, write(guarded, 'x')).outcomes).toEqual(['rejected']);
  });
});

describe('a group with access control', () => {
  const guarded = release('a', 1002, [root], { may: 'editor' });
  const later = release('c', 1003, [guarded], { may: 'editor' });
  const users = ['owner', 'reader'].map((role) => ({ device: role as HostId, role }));
  const body = encodeOperation({ kind: 'begin', users, invites: [] });

  function begin(code: AnyMachine, versionLimit: number, assumed: number) {
    const machine = new ReplicatedMachine(code, undefined, new AccessTable());
    const payload = encodePayload({ kind: 'access-control', version: assumed, body });
    machine.apply(callEntry(payload, { index: 1, session: founding, versionLimit }));
    return machine;
  }

  function signed(device: string, by: AnyMachine, payload: Uint8Array, index = 2): Entry {
    const session = markSession(sessionId(`${device}.s${index}`, index - 1), by.fingerprint);
    return callEntry(payload, { index, sequence: 1, session, proposer: `${device}.m` as NodeId });
  }

  test('C25 has started it like a log-only member, also if the proposer has assumed an earlier version', () => {
    expect([later, statelessMachine].map((code) => begin(code, 1003, 1002).policy.isEnabled)).toEqual([true, true]);
  });

  test('C22 is named by no command of a release without `may`', () => {
    const machine = begin(release('f', 1003, [guarded, b], { may: 'editor' }), 1002, 1002);
    machine.apply(signed('owner', b, encodeCommand(b, 'x')), 'device');
    expect(machine.apply(signed('owner', guarded, encodeCommand(guarded, 'y'), 3), 'device')).toMatchObject({
      verdict: { kind: 'applied', result: 'a:y' },
    });
  });

  test("C21 halts if a writer's first command names an unknown release, but not if a reader's does", () => {
    const outcomeOf = (device: string) =>
      begin(guarded, 1002, 1002).apply(signed(device, b, encodeCommand(b, 'x')), 'device');
    expect(outcomeOf('owner')).toMatchObject({ error: lacks('b') });
    expect(outcomeOf('reader')).toMatchObject({ verdict: { kind: 'rejected' } });
  });

  test.each([root, plain('0')])('P18 applies no command without `may` after a restore from before it: %#', (old) => {
    const code = release('a', 1002, [old], { may: 'editor' });
    const machine = new ReplicatedMachine(code, undefined, new AccessTable());
    machine.apply(write(old, 'x')(1));
    const rights = new CarriedRights(begin(code, 1002, 1002).policy.snapshot() ?? expect.fail());
    const entries = rights.toEntries({
      last: 1,
      member: 'server.m' as NodeId,
      wallTime: 0,
      version: 1002,
      isUpgrade: true,
    });
    for (const [i, data] of entries.entries())
      machine.apply({ index: i + 2, term: 2, kind: 'command', data: data ?? expect.fail() }, 'recovery');
    const refused = machine.apply(signed('owner', code, encodeCommand(old, 'y'), 4), 'device');
    expect(refused).toMatchObject({ verdict: { reason: expect.stringContaining('NotInForce') as string } });
    machine.apply(signed('owner', code, encodeUpgrade(code), 5), 'device');
    machine.apply(signed('owner', code, encodeCommand(code, 'z'), 6), 'device');
    expect(machine.state.filter((item) => item.includes(':')).map((item) => item.at(-1))).toEqual(['x', 'z']);
  });

  test.each([
    ['is older', root],
    ['has skipped its release', release('d', 1005, [root], { may: 'editor' })],
  ])("P18 halts code that %s at the users that a restore carries into a later version's group", (_, code) => {
    const rights = new CarriedRights(begin(guarded, 1002, 1002).policy.snapshot() ?? expect.fail());
    const place = { last: 0, member: 'server.m' as NodeId, wallTime: 0, version: 1002, isUpgrade: false };
    const data = rights.toEntries(place).at(-1) ?? expect.fail();
    const machine = new ReplicatedMachine(code, undefined, new AccessTable());
    expect(machine.apply({ index: 1, term: 2, kind: 'command', data }, 'recovery')).toMatchObject({
      error: { code: 'UPGRADE_REQUIRED' },
    });
  });

  test('can upgrade after a restore has carried its users back to a release without `may`', () => {
    const machine = new ReplicatedMachine(guarded, undefined, new AccessTable());
    const table = begin(guarded, 1002, 1002).policy.snapshot() ?? expect.fail();
    const carried = encodePayload({ kind: 'access-control', version: 1, body: table });
    machine.apply(callEntry(carried, { index: 1, versionLimit: 1001 }), 'recovery');
    machine.apply(signed('owner', guarded, encodeUpgrade(guarded)), 'device');
    expect(machine.version).toBe(1002);
  });
});

describe('a pending command', () => {
  const add = z.object({ text: z.string() });
  const rules = { name: 'notes', initial: 0, apply: (count: number) => ({ state: count + 1, result: null }) };
  const define = (label: string, version: number, more: object): AnyMachine =>
    defineMachine({ ...rules, version, fingerprint: fingerprintOf(label), ...more });
  const base = define('1', 1001, { command: add });
  const coloured = define('a', 1002, { previous: base, command: add.extend({ colour: z.string().default('white') }) });
  const shouted = define('b', 1002, {
    previous: base,
    command: add,
    migrateCommand: ({ text }: z.infer<typeof add>) => ({ text: text.toUpperCase() }),
  });

  /** Returns the command as `code` sends it to a group of `running`, or the code of the error. */
  function sendAs(code: AnyMachine, author: AnyMachine, command: object, running: AnyMachine): unknown {
    const { definition } = replay(code, upgrade(running)).machine;
    const payload = convertPayload(definition, encodeCommand(author, command), running.version);
    return payload instanceof RaftError ? payload.code : decodeCommand(running, payload)?.command;
  }

  test('C23 is reverted only if migrating it gives it back', () => {
    expect(sendAs(coloured, coloured, { text: 'x' }, base)).toEqual({ text: 'x' });
    expect(sendAs(coloured, coloured, { text: 'x', colour: 'red' }, base)).toBe('VERSION_NOT_IN_FORCE');
    expect(sendAs(shouted, shouted, { text: 'x' }, base)).toBe('VERSION_NOT_IN_FORCE');
    expect(sendAs(shouted, shouted, { text: 'X' }, base)).toEqual({ text: 'X' });
  });

  test('C23 is reverted for a release without a schema only by `revertCommand`', () => {
    const loose = define('1', 1001, {});
    const next = (more: object): AnyMachine => define('c', 1002, { previous: loose, ...more });
    expect(sendAs(next({}), next({}), { text: 'x' }, loose)).toBe('VERSION_NOT_IN_FORCE');
    const reverting = next({ revertCommand: () => 'old' });
    expect(sendAs(reverting, reverting, { text: 'x' }, loose)).toBe('old');
  });

  test('is migrated through each release, with the defaults of their schemas', () => {
    expect(sendAs(coloured, base, { text: 'x' }, coloured)).toEqual({ text: 'x', colour: 'white' });
    const strict = define('c', 1002, { previous: base, command: z.object({ text: z.string().min(2) }) });
    expect(sendAs(strict, base, { text: 'x' }, strict)).toBe('COMMAND_OUTDATED');
  });

  test('is converted between two earlier releases without passing through the newest, which may refuse it', () => {
    const newest = define('c', 1003, { previous: coloured, command: z.object({ id: z.number() }) });
    expect(sendAs(newest, base, { text: 'x' }, coloured)).toEqual({ text: 'x', colour: 'white' });
    expect(sendAs(newest, coloured, { text: 'x' }, base)).toEqual({ text: 'x' });
  });

  test('is refused if a conversion returns nothing, also without a schema', () => {
    const loose = define('1', 1001, {});
    const next = define('c', 1002, {
      previous: loose,
      migrateCommand: () => undefined,
      revertCommand: () => undefined,
    });
    expect(sendAs(next, loose, { text: 'x' }, next)).toBe('COMMAND_OUTDATED');
    expect(sendAs(next, next, { text: 'x' }, loose)).toBe('VERSION_NOT_IN_FORCE');
  });

  test('C22 is converted from the branch that it was written for to the one that the group runs', () => {
    const joined = define('f', 1003, {
      command: add.extend({ colour: z.string().default('white') }),
      previous: coloured,
      merges: [{ previous: shouted }],
    });
    expect(sendAs(joined, shouted, { text: 'X' }, coloured)).toEqual({ text: 'X', colour: 'white' });
    expect(sendAs(joined, coloured, { text: 'X' }, shouted)).toEqual({ text: 'X' });
    expect(sendAs(joined, coloured, { text: 'X', colour: 'red' }, shouted)).toBe('VERSION_NOT_IN_FORCE');
    expect(sendAs(coloured, shouted, { text: 'X' }, coloured)).toBe('VERSION_NOT_IN_FORCE');
  });
});

describe('`defineMachine`', () => {
  const guarded = release('a', 1002, [], { may: 'editor' });

  test.each<[string, () => unknown]>([
    ['ten hexadecimal digits', () => plain('a', { version: 1001, fingerprint: 'abc' })],
    ['at least version 1001', () => release('a', 1000)],
    ['does not precede', () => release('c', 1002, [root, a])],
    ['does not precede', () => release('c', 1003, [plain('0', { name: 'other' })])],
    ['must define `may`', () => release('c', 1003, [b, guarded])],
    ['follows a release', () => plain('c', { version: 1003, previous: a })],
    ['follows a release', () => plain('c', { merges: [] })],
    ['merges[0].previous', () => release('c', 1003, [], { merges: [{ previous: {} as never }] })],
    ['two machines without', () => release('c', 1003, [plain('01'), plain('02')])],
    ['has too', () => release('c', 2001, [root, plain('01', { version: 2000 })])],
  ])('refuses invalid releases: %s', (message, define) => {
    expect(define).toThrow(
      expect.objectContaining({
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining(message) as string,
      }) as Error,
    );
  });

  test('returns a release that `checkMachine` can run, and whose reducer a test can call', () => {
    const counting = release('a', 1002, [root], {
      due: (items) => (items.length === 2 ? { at: 0, command: 'due' } : null),
    });
    expect(checkMachine(counting, ['x', 'y'])).toEqual({ rejected: 0, divergences: [] });
    expect(counting.apply([], 'x', {} as never).result).toBe('a:x');
  });

  test('takes a thousand releases', () => {
    let newest = root;
    for (let version = 1002; version <= 2000; version++) {
      newest = plain('c', { version, fingerprint: String(version).padEnd(10, 'c'), previous: newest });
    }
    expect(replay(newest, write(root, 'x'), upgrade(newest), write(newest, 'y')).machine.state).toEqual([
      '1',
      '1:x',
      'c:y',
    ]);
  });
});

test('C22 an upgrade that skips a release without `migrate` still runs the later migrations', () => {
  const unchanged = release('c', 1003, [], { previous: a });
  const last = release('d', 1004, [unchanged]);
  const { machine } = replay(last, write(root, 'x'), upgrade(last));
  expect(machine.state).toEqual(['1', '1:x', '1>a', 'c>d']);
});

test('C21 only the snapshot of an unused group is taken as empty, whatever the version of its writer', () => {
  const restoredBy = (code: AnyMachine, writer: AnyMachine, version: number, form: number): unknown => {
    const instance = writer.create(writer.version);
    instance.apply(writer.encode('x'), { version } as ApplyContext);
    const restorer = code.restorer(version, form);
    for (const section of instance.snapshot()) restorer.add(section);
    return restorer.end().state;
  };
  const first = plain('01');
  const adopted = release('a', 1001, [plain('02', { version: 2, previous: first })]);
  expect(restoredBy(a, a, 1002, 1001)).toContain('a:x');
  expect(restoredBy(adopted, first, 2, 1)).toContain('01:x');
});
