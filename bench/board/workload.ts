/** The starter's state machine, and the cards and changes that all parts of the benchmark use. */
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
