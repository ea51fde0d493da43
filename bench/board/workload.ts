/** The starter's state machine, and the cards and changes that all parts of the benchmark use. */
// The starter imports `flotilla`, also in a founder's process, which does not start from `run.ts`.
import '../../scripts/shared/source-paths.ts';
import * as Y from 'yjs';
import type { Group } from '../../src/group/group.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import type { MeasureOptions } from '../measure.ts';

interface Plan {
  /** The numbers of cards. */
  readonly sizes: readonly number[];
  readonly rounds: number;
}

export function planOf({ isSmallest, sizes, rounds = 5 }: MeasureOptions): Plan {
  return { rounds, sizes: sizes ?? (isSmallest ? [2, 4] : [50, 500, 5000]) };
}

type ColumnId = 'todo' | 'doing' | 'done';

interface Card {
  readonly id: string;
  readonly text: string;
}

// The starter has its own compiler options, so its types cannot be imported. Its schema checks these at run time.
interface Board {
  readonly columns: Readonly<Record<ColumnId, readonly Card[]>>;
}

export type Addition = Card & { readonly op: 'add'; readonly to: ColumnId; readonly before: null };

export type Command =
  | Addition
  | (Card & { readonly op: 'edit'; readonly was: string })
  | {
      readonly op: 'move';
      readonly id: string;
      readonly from: ColumnId;
      readonly to: ColumnId;
      readonly before: string | null;
    };

export type BoardGroup = Group<Board, Command, unknown>;
export type BoardMachine = MachineDefinition<Board, Command, unknown>;

const rules = new URL('../../examples/board/src/board.ts', import.meta.url);
const { machine } = (await import(rules.href)) as { readonly machine: BoardMachine };

interface MemberOptions {
  readonly machine: BoardMachine;
  readonly storage: 'memory';
  readonly autopilot: false;
}

/** The options of the members in Node. Each newcomer leaves without notice, so none may become a voter. */
export const memberOptions: MemberOptions = { machine, storage: 'memory', autopilot: false };

/** The id is as long as the starter's, which is a UUID. */
export const cardOf = (number: number): Card => ({ id: String(number).padStart(36, '0'), text: `Card ${number}` });

/** The cards alternate between the two columns without a limit. Card 0 is the first in `todo`. */
export const additionsOf = (cards: number): Addition[] =>
  Array.from({ length: cards }, (_, i) => ({ op: 'add', ...cardOf(i), to: i % 2 ? 'done' : 'todo', before: null }));

/** Returns successive edits of a card, of which each replaces the text of the one before. */
export function editsOf({ id, text }: Card, count: number): Command[] {
  const textAfter = (edits: number): string => (edits === 0 ? text : `Edit ${edits}`);
  return Array.from({ length: count }, (_, i) => ({ op: 'edit', id, was: textAfter(i), text: textAfter(i + 1) }));
}

export const countCards = ({ columns }: Board): number => Object.values(columns).flat().length;

/** The baseline of an arrival: decodes the updates of a Yjs document, and reads its cards. */
export function loadYjs(updates: readonly Uint8Array[], cards: number): void {
  const doc = new Y.Doc();
  for (const update of updates) Y.applyUpdate(doc, update);
  const loaded = ['todo', 'doing', 'done'].reduce((sum, column) => sum + doc.getArray(column).toJSON().length, 0);
  if (loaded !== cards) throw new Error(`Yjs has ${loaded} cards instead of ${cards}`);
}

/** Returns edits that visit the cards in turn. */
function scatteredEdits(cards: number, count: number): (Card & Command)[] {
  return Array.from({ length: count }, (_, i) => {
    const { id, text } = cardOf(i % cards);
    return { op: 'edit', id, was: i < cards ? text : `Edit ${i - cards}`, text: `Edit ${i}` };
  });
}

/** Adds cards and then edits them. A snapshot holds the outcomes of the last burst, so the bursts are short. */
export async function fillBoard(group: BoardGroup, cards: number, edits: number): Promise<void> {
  const commands = [...additionsOf(cards), ...scatteredEdits(cards, edits)];
  while (commands.length > 0) {
    await Promise.all(commands.splice(0, 50).map((command) => group.propose(command, { timeoutMs: Infinity })));
  }
}

/** Returns a Yjs document with the history of `fillBoard`. */
export function yjsBoard(cards: number, edits = 0): Y.Doc {
  const doc = new Y.Doc();
  const maps = new Map<string, Y.Map<string>>();
  for (const { id, text, to } of additionsOf(cards)) {
    const map = new Y.Map<string>(Object.entries({ id, text }));
    maps.set(id, map);
    doc.getArray(to).push([map]);
  }
  for (const { id, text } of scatteredEdits(cards, edits)) maps.get(id)?.set('text', text);
  return doc;
}
