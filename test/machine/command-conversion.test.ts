/** Which commands a machine converts between its versions, and how. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { RaftError } from '../../src/errors.ts';
import { convertPayload } from '../../src/machine/define/command-conversion.ts';
import { defineByteMachine } from '../../src/machine/define/define-byte-machine.ts';
import { decodeCommand } from '../../src/machine/log/entries.ts';
import { encodePayload, encodeUpgrade, versionOf } from '../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { encodeBounded } from '../../src/machine/data/plain-data.ts';
import { defineMachine, type MachineOptions } from '../../src/machine/define/reducer.ts';
import { placeholder } from '../../src/machine/log/disguises.ts';

type Machine = MachineDefinition<unknown, unknown, unknown>;

const version = (number: number, options: Partial<MachineOptions<null, unknown, null>> = {}): Machine =>
  defineMachine({ name: 'm', version: number, initial: null, apply: (state) => ({ state, result: null }), ...options });

/** Converts a command between two versions. Returns the converted command, or the error code. */
function convert(machine: Machine, command: unknown, from: number, to: number): unknown {
  const body = command instanceof Uint8Array ? command : encodeBounded(command);
  const converted = convertPayload(machine, encodePayload({ kind: 'command', version: from, body }), to);
  if (converted instanceof RaftError) return converted.code;
  expect(versionOf(converted)).toBe(to);
  return decodeCommand(machine, converted)?.command;
}

const traced = (previous: Machine, number: number): Machine =>
  version(number, {
    previous,
    migrateCommand: (command, from) => `${String(command)} ${from}>${number}`,
    revertCommand: (command, to) => `${String(command)} ${number}>${to}`,
  });

describe('command conversion along a chain of machine versions', () => {
  const fifth = traced(traced(traced(version(1), 2), 3), 5);

  test.each([
    [1, 5, 'x 1>2 2>3 3>5'],
    [1, 3, 'x 1>2 2>3'],
    [5, 1, 'x 5>3 3>2 2>1'],
    [3, 2, 'x 3>2'],
    [4, 5, 'x 4>5'],
    [2, 2, 'x'],
    [5, 4, 'VERSION_NOT_IN_FORCE'],
    [4, 3, 'VERSION_NOT_IN_FORCE'],
    [6, 5, 'VERSION_NOT_IN_FORCE'],
  ])('from version %i to %i results in: %s', (from, to, expected) => {
    expect(convert(fifth, 'x', from, to)).toBe(expected);
  });

  test('fails across a version that defines no conversion', () => {
    const third = traced(version(2, { previous: version(1) }), 3);
    expect([convert(third, 'x', 1, 3), convert(third, 'x', 3, 1)]).toEqual([
      'COMMAND_OUTDATED',
      'VERSION_NOT_IN_FORCE',
    ]);
  });

  test('leaves an upgrade payload unchanged', () => {
    const upgrade = encodeUpgrade(fifth);
    expect(convertPayload(fifth, upgrade, 1)).toBe(upgrade);
  });
});

test.each<[string, () => unknown]>([
  ['returns undefined', () => undefined],
  ['throws', () => JSON.parse('{') as unknown],
  ['returns a promise', () => Promise.resolve(1)],
  ['returns what the schema refuses', () => 'text'],
])('refuses a command whose conversion %s', (_, conversion) => {
  const command = z.number();
  const options = { command, migrateCommand: conversion, revertCommand: conversion };
  const second = version(2, { previous: version(1, { command }), ...options });
  expect([convert(second, 1, 1, 2), convert(second, 1, 2, 1)]).toEqual(['COMMAND_OUTDATED', 'VERSION_NOT_IN_FORCE']);
});

describe('command conversion without `migrateCommand` or `revertCommand`', () => {
  const previous = version(1, { command: z.object({ add: z.number() }) });
  const command = z.object({ add: z.number(), times: z.number().optional() });

  test('passes a command that both schemas accept unchanged', () => {
    const second = version(2, { previous, command });
    expect([convert(second, { add: 1 }, 1, 2), convert(second, { add: 1 }, 2, 1)]).toEqual([{ add: 1 }, { add: 1 }]);
    expect(convert(second, { add: 1, times: 2 }, 2, 1)).toBe('VERSION_NOT_IN_FORCE');
  });

  test('refuses to revert a command if only `migrateCommand` is defined', () => {
    const second = version(2, { previous, command, migrateCommand: (old) => old });
    expect(convert(second, { add: 1 }, 2, 1)).toBe('VERSION_NOT_IN_FORCE');
  });

  test('passes commands between versions that share `apply`', () => {
    const apply = (state: null): { state: null; result: null } => ({ state, result: null });
    expect(convert(version(2, { apply, previous: version(1, { apply }) }), 'x', 2, 1)).toBe('x');
  });

  test('passes old commands to a version that has neither `previous` nor `migrate`', () => {
    expect(convert(version(2), 'x', 1, 2)).toBe('x');
    expect(convert(version(2, { migrate: () => null }), 'x', 1, 2)).toBe('COMMAND_OUTDATED');
  });
});

test('refuses `revertCommand` without `previous`', () => {
  expect(() => version(2, { revertCommand: (command) => command })).toThrow(/needs `previous`/);
});

test('converts the commands of a byte machine', () => {
  const create = () => ({
    state: null,
    apply: (body: Uint8Array) => body,
    snapshot: () => [],
    restore: () => undefined,
  });
  const append = (command: Uint8Array, other: number): Uint8Array => Uint8Array.of(...command, other);
  const machine = defineByteMachine({ name: 'm', version: 3, create, migrateCommand: append, revertCommand: append });
  expect(convert(machine, Uint8Array.of(9), 1, 3)).toEqual(Uint8Array.of(9, 1));
  expect(convert(machine, Uint8Array.of(9), 3, 2)).toEqual(Uint8Array.of(9, 2));
  const plain = defineByteMachine({ name: 'm', version: 3, create });
  expect(convert(plain, Uint8Array.of(9), 1, 3)).toBe('COMMAND_OUTDATED');
});

test('a placeholder is no command, even for a machine that decodes any bytes', () => {
  expect(decodeCommand({ decode: (body) => body }, placeholder)).toBeNull();
});
