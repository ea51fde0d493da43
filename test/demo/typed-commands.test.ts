/** Tests the commands that a visitor types into the live view. */
import { expect, it } from 'vitest';
import { parseCommand, printCommand } from '../../demo/live/machine.ts';

it.each(['01234', '1.10', '1e3', '0x10', '+49', '-0', '9007199254740993', 'Infinity', 'NaN', 'two  spaces'])(
  'the value %s stays text',
  (value) => {
    const command = parseCommand(`set zip ${value}`);
    expect(command).toEqual({ op: 'set', key: 'zip', value });
    expect(printCommand(command)).toBe(`set zip ${value}`);
  },
);

it.each([
  ['set x -5', { op: 'set', key: 'x', value: -5 }],
  [' set  x  0.5 ', { op: 'set', key: 'x', value: 0.5 }],
  ['add x', { op: 'add', key: 'x', amount: 1 }],
  ['add x -.5', { op: 'add', key: 'x', amount: -0.5 }],
  [`delete ${'k'.repeat(50)}`, { op: 'delete', key: 'k'.repeat(50) }],
])('%j is parsed', (line, command) => {
  expect(parseCommand(line)).toEqual(command);
});

it.each([
  ['', 'Unknown command'],
  ['set x', 'Unknown command'],
  ['delete x y', 'Unknown command'],
  [`set ${'k'.repeat(51)} 1`, 'A key can have at most 50 characters'],
  [`set x ${'v'.repeat(201)}`, 'A value can have at most 200 characters'],
  ['add x 0x10', 'must be a number'],
  ['add x 9007199254740993', 'too large'],
])('%j is refused with its reason', (line, reason) => {
  expect(() => parseCommand(line)).toThrow(reason);
});
