/** The page of `npm run bench -- application entry`: applies commands as a member does, without a log or a network. */
import type { NodeId } from '../../../src/core/types.ts';
import { hostRegion } from '../../../src/machine/environment/host-region.ts';
import { inBatch } from '../../../src/machine/environment/rules-batch.ts';
import { runRules } from '../../../src/machine/environment/run-rules.ts';
import type { GroupRegion, Seal } from '../../../src/machine/environment/seal.ts';
import { CommandContext } from '../../../src/machine/machine.ts';
import { additionsOf, type Board, type Command, editOf, machine, reduce } from '../rules.ts';

export type Way = 'reducer' | 'own-zone' | 'other-zone';

export interface EntryBench {
  /** Creates a board. */
  open(way: Way): void;
  /** Prepares the next edits. */
  prepare(count: number): void;
  /** Applies them. */
  run(): void;
}

const cards = 50;
const batchSize = 64;
const time = Date.UTC(2030, 0);

/** Does the sender's work for some commands, and returns a function that applies them. */
type Prepare = (commands: readonly Command[]) => () => void;

function reducerAlone(): Prepare {
  let board: Board = { cards: [] };
  return (commands) => () => {
    for (const command of commands) board = reduce(board, command).state;
  };
}

function sealedIn(region: GroupRegion): Prepare {
  const { version } = machine;
  const seal: Seal = { ...region, seed: [1, 2], options: null, index: 0, version, strictSince: 0 };
  const instance = machine.create(version);
  let index = 0;
  function apply(body: Uint8Array): void {
    const context = new CommandContext({ index: ++index, term: 1 }, time, time, 'member' as NodeId, version);
    runRules({ seal }, () => instance.apply(body, context));
  }
  return (commands) => {
    const bodies = commands.map((command) => machine.encode(command));
    return () => {
      for (let at = 0; at < bodies.length; at += batchSize)
        inBatch(() => bodies.slice(at, at + batchSize).forEach(apply));
    };
  };
}

function prepareFor(way: Way): Prepare {
  if (way === 'reducer') return reducerAlone();
  const own = hostRegion();
  const timeZone = own.timeZone === 'Europe/Berlin' ? 'Asia/Tokyo' : 'Europe/Berlin';
  return sealedIn(way === 'own-zone' ? own : { ...own, timeZone });
}

let prepare: Prepare = reducerAlone();
let run = (): void => undefined;
let edits = 0;

const bench: EntryBench = {
  open(way) {
    prepare = prepareFor(way);
    prepare(additionsOf(cards))();
  },
  prepare(count) {
    run = prepare(Array.from({ length: count }, () => editOf(cards, edits++)));
  },
  run: () => run(),
};

Object.assign(globalThis, { bench });
