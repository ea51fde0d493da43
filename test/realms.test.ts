import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { asInvalid } from '../src/arguments.ts';
import { ignoredOptions } from '../src/group/ignored-options.ts';
import { defineMachine } from '../src/index.ts';
import { byteCodec } from '../src/machine/define/define-byte-machine.ts';
import { canonical, canonicalMixed, NotPlain } from '../src/machine/data/plain-data.ts';
import { equalBytes } from '../src/realms.ts';
import { decodeRecord, encodeRecord } from '../src/storage/record-format.ts';
import { canonicalText } from '../toolkit/linearizability/canonical-text.ts';

const foreign = (source: string): unknown => runInNewContext(`(${source})`);

const machineFrom = (initial: unknown) =>
  defineMachine({ name: 'last', initial, apply: (_, command: unknown) => ({ state: command, result: null }) });

const values = [
  ['new Date(5)', new Date(5)],
  ['Uint8Array.of(1, 2)', Uint8Array.of(1, 2)],
] as const;

test.each(values)('accepts %s of another realm in a command and in the initial state', (source, own) => {
  const given = foreign(`{ list: [${source}] }`);
  const machine = machineFrom(given);
  expect(machine.initial).toStrictEqual({ list: [own] });
  expect(machine.encode(given)).toEqual(machine.encode({ list: [own] }));
});

test.each(values)('rejects %s of another realm in the output of a reducer, as every release does', (source) => {
  expect(() => canonical(foreign(source))).toThrow(NotPlain);
  expect(() => canonicalMixed(foreign(source))).toThrow(NotPlain);
});

test.each(['new Map()', 'new Int8Array(1)', 'new Date(NaN)', '{ [Symbol.toStringTag]: "Uint8Array" }'])(
  'rejects %s of another realm in a command',
  (source) => expect(() => machineFrom(0).encode(foreign(source))).toThrow(/not plain data/),
);

test('a byte machine accepts a command of another realm', () => {
  const codec = byteCodec({ name: 'bytes', create: () => ({ state: 0 }) });
  expect(codec.validate(foreign('Uint8Array.of(7)'))).toStrictEqual(Uint8Array.of(7));
});

test('reads a stored record of another realm', () => {
  const record = foreign(`Uint8Array.of(${encodeRecord([Uint8Array.of(7)]).join()})`);
  expect(decodeRecord('the record', record, (fields) => fields.bytes(1))).toStrictEqual(Uint8Array.of(7));
});

test('keeps the message of an error of another realm', () => {
  expect(asInvalid(foreign('new Error("no such row")')).message).toContain('no such row');
});

test('compares options of another realm by content', () => {
  expect(ignoredOptions({ timing: { a: 1 } }, { timing: foreign('{ a: 1 }') })).toEqual([]);
});

test('the linearizability checker sees the content of collections of another realm', () => {
  const given = foreign('[new Map([[1, 2]]), new Set([3]), new ArrayBuffer(1)]');
  expect(canonicalText(given)).toBe('[Map([1,2]),Set(3),ArrayBuffer(0)]');
});

test.each([
  [[1, 2, 3], true],
  [[0, 2, 3], false],
  [[1, 2, 4], false],
  [[1, 2], false],
  [[1, 2, 3, 0], false],
])('compares the bytes 1, 2, 3 with %j of another realm', (bytes, isEqual) => {
  const other = foreign(`new (class Buffer extends Uint8Array {})([${bytes.join()}])`) as Uint8Array;
  expect(equalBytes(Uint8Array.of(1, 2, 3), other)).toBe(isEqual);
});
