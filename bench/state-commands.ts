/**
 * Measures one command on a state with a given number of keys. The baseline is the reducer alone, without a member.
 * `state.ts` runs this in Node, and `pages/state.ts` in a browser.
 */
import type { Figure } from '../scripts/shared/figures.ts';
import type { Entry, NodeId } from '../src/core/types.ts';
import { Table } from '../src/encoding/immutable-sorted-map.ts';
import { encodeCommand, encodeLogCommand, sessionId } from '../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../src/machine/machine.ts';
import { type Applied, defineMachine } from '../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../src/machine/replicated-machine.ts';
import { timed } from './measure.ts';

interface SetCommand {
  readonly key: string;
  readonly value: number;
}

interface Card {
  readonly title: string;
  readonly value: number;
}

type Cards = Readonly<Record<string, Card>>;

const keyOf = (i: number): string => `card ${i}`;

const setCard = (state: Cards, { key, value }: SetCommand): Applied<Cards, number> => ({
  state: { ...state, [key]: { title: key, value } },
  result: value,
});

/** Applies commands as a member does, each as an entry of the log. */
class Log<State> {
  readonly #machine: MachineDefinition<State, SetCommand, number>;
  readonly replica: ReplicatedMachine<State, SetCommand, number>;
  readonly #session = sessionId('0123456789abcdef', 1);
  #index = 0;

  constructor(machine: MachineDefinition<State, SetCommand, number>) {
    this.#machine = machine;
    this.replica = new ReplicatedMachine(machine);
  }

  apply(command: SetCommand): void {
    const sequence = ++this.#index;
    const envelope = {
      elapsedMs: 1,
      wallTime: 1_700_000_000_000,
      versionLimit: 1,
      proposer: 'member' as NodeId,
      session: this.#session,
      sequence,
      known: sequence - 1,
      payload: encodeCommand(this.#machine, command),
    };
    const entry: Entry = { index: sequence, term: 1, kind: 'command', data: encodeLogCommand(envelope) };
    this.replica.apply(entry);
  }
}

/** Calls an action with each key, in a scattered order that a machine cannot exploit. */
function inTurn(keys: number, act: (command: SetCommand) => void): () => void {
  let i = 0;
  return () => {
    i++;
    act({ key: keyOf((i * 7919) % keys), value: i });
  };
}

/** The same with a table. */
const tableMachine = (cards: Cards): MachineDefinition<{ readonly cards: Table<string, Card> }, SetCommand, number> =>
  defineMachine({
    name: 'table of cards',
    initial: { cards: new Table(Object.entries(cards)) },
    apply: (state, { key, value }: SetCommand) => ({
      state: { ...state, cards: state.cards.set(key, { title: key, value }) },
      result: value,
    }),
  });

/** Rounds are so short that a busy machine interrupts few of them, and the median ignores those. */
const roundMs = 0.5;

const cardsOf = (keys: number): Cards =>
  Object.fromEntries(Array.from({ length: keys }, (_, i) => [keyOf(i), { title: keyOf(i), value: i }]));

/** Measures a plain object that has `keys` cards from the start, and to which commands have added `added` more. */
function objectFigure(name: string, rounds: number, keys: number, added = 0): Figure {
  let bare = cardsOf(keys);
  // Build the state directly, instead of with one command per key.
  const log = new Log(defineMachine({ name: 'cards', initial: bare, apply: setCard }));
  for (let i = keys; i < keys + added; i++) {
    const command = { key: keyOf(i), value: i };
    log.apply(command);
    bare = setCard(bare, command).state;
  }
  const applied = inTurn(keys, (command) => log.apply(command));
  const reduced = inTurn(keys, (command) => (bare = setCard(bare, command).state));
  const [value = Number.NaN, floor = Number.NaN] = timed(rounds, [applied, reduced], roundMs);
  return { name, value: value * 1000, floor: floor * 1000, unit: 'µs', n: rounds };
}

function tableFigure(name: string, rounds: number, keys: number): Figure {
  const log = new Log(tableMachine(cardsOf(keys)));
  const [value = Number.NaN] = timed(rounds, [inTurn(keys, (command) => log.apply(command))], roundMs);
  return { name, value: value * 1000, unit: 'µs', n: rounds };
}

/** Measures a command that changes one number beside byte arrays, which are compared before and after it. */
function bytesFigure(name: string, rounds: number, bytes: unknown): Figure {
  const log = new Log(
    defineMachine({
      name: 'bytes',
      initial: { bytes, value: 0 },
      apply: (state, { value }: SetCommand) => ({ state: { ...state, value }, result: value }),
    }),
  );
  const [value = Number.NaN] = timed(rounds, [inTurn(1, (command) => log.apply(command))], roundMs);
  return { name, value: value * 1000, unit: 'µs', n: rounds };
}

function bytesFigures(rounds: number): Figure[] {
  const ids = Array.from({ length: 10_000 }, () => new Uint8Array(16));
  return [
    bytesFigure('bytes.none', rounds, null),
    bytesFigure('bytes.16', rounds, new Uint8Array(16)),
    bytesFigure('bytes.1MiB', rounds, new Uint8Array(2 ** 20)),
    bytesFigure('bytes.array.10000', rounds, ids),
    bytesFigure('bytes.table.10000', rounds, new Table(ids.entries())),
  ];
}

export function stateFigures(rounds: number): Figure[] {
  const figures = [100, 1000, 10_000].flatMap((keys) => [
    objectFigure(`object.${keys}`, keys > 1000 ? Math.ceil(rounds / 20) : rounds, keys),
    tableFigure(`table.${keys}`, rounds, keys),
  ]);
  // This case is last, because V8 copies all large objects more slowly once it has seen more than four sets of keys.
  return [...figures, ...bytesFigures(rounds), objectFigure('object.1000.grown', rounds, 990, 10)];
}
