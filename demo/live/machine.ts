/** The demo's machine: a small table of keys and values, changed by typed commands. */
import { type Applied, defineMachine, type MachineDefinition } from 'flotilla';
import { z } from 'zod/v3';

export type Value = string | number;

export type Command =
  | { readonly op: 'set'; readonly key: string; readonly value: Value }
  | { readonly op: 'add'; readonly key: string; readonly amount: number }
  | { readonly op: 'delete'; readonly key: string };

export type Table = Readonly<Record<string, Value>>;

const maxKeyLength = 50;
const maxTextLength = 200;

const key = z.string().min(1).max(maxKeyLength);
const text = z.string().max(maxTextLength);
const number = z.number().finite();

/** Commands come from other pages, which may send anything. The machine rejects invalid ones, in every tab alike. */
const command: z.ZodType<Command> = z.discriminatedUnion('op', [
  z.object({ op: z.literal('set'), key, value: z.union([text, number]) }),
  z.object({ op: z.literal('add'), key, amount: number }),
  z.object({ op: z.literal('delete'), key }),
]);

const maxKeys = 100;

/** The result describes the effect of the command. The page shows it below the input. */
export const table: MachineDefinition<Table, Command, string> = defineMachine({
  name: 'flotilla demo table 1',
  initial: {},
  command,
  apply(state: Table, command: Command): Applied<Table, string> {
    const { key } = command;
    const before = Object.hasOwn(state, key) ? state[key] : undefined;
    if (before === undefined && command.op !== 'delete' && Object.keys(state).length >= maxKeys) {
      throw new Error('the table is full: delete something first');
    }
    switch (command.op) {
      case 'set':
        return { state: { ...state, [key]: command.value }, result: `${key} is ${command.value}` };
      case 'add': {
        if (typeof before === 'string') throw new Error(`${key} is not a number`);
        const sum = (before ?? 0) + command.amount;
        if (!Number.isFinite(sum)) throw new Error(`${key} would not be a number afterwards`);
        return { state: { ...state, [key]: sum }, result: `${key} is ${sum}` };
      }
      case 'delete': {
        if (before === undefined) throw new Error(`there is no ${key}`);
        const { [key]: _gone, ...rest } = state;
        return { state: rest, result: `${key} is deleted` };
      }
    }
  },
});

export const examples = ['set color teal', 'add boats 1', 'delete color'] as const;

/** Returns a number only if it prints as it was typed, so that `01234`, `1.10` and a long id stay text. */
function parseValue(typed: string): Value {
  const value = Number(typed);
  if (Number.isFinite(value) && String(value) === typed) return value;
  if (!text.safeParse(typed).success) throw new Error(`A value can have at most ${maxTextLength} characters.`);
  return typed;
}

function parseAmount(typed: string): number {
  if (!/^[+-]?(?:\d+|\d*\.\d+)$/.test(typed)) throw new Error('The amount must be a number, such as 2 or -0.5.');
  const amount = Number(typed);
  if (Math.abs(amount) > Number.MAX_SAFE_INTEGER) throw new Error('The amount is too large to add exactly.');
  return amount;
}

/**
 * Parses a typed command.
 * @throws Error that tells the user what to correct
 */
export function parseCommand(line: string): Command {
  const [, op, name = '', rest = ''] = /^(\S+)\s+(\S+)\s*(.*)$/s.exec(line.trim()) ?? [];
  const isKnown = op === 'add' || (op === 'set' && rest !== '') || (op === 'delete' && rest === '');
  if (!isKnown) throw new Error(`Unknown command. Try one of: ${examples.join(', ')}`);
  if (!key.safeParse(name).success) throw new Error(`A key can have at most ${maxKeyLength} characters.`);
  switch (op) {
    case 'set':
      return { op, key: name, value: parseValue(rest) };
    case 'add':
      return { op, key: name, amount: rest === '' ? 1 : parseAmount(rest) };
    case 'delete':
      return { op, key: name };
  }
}

export function printCommand(command: Command): string {
  switch (command.op) {
    case 'set':
      return `set ${command.key} ${command.value}`;
    case 'add':
      return `add ${command.key} ${command.amount}`;
    case 'delete':
      return `delete ${command.key}`;
  }
}
