/** The state machine of the random tests. It accepts a text twice, so that a duplicate shows. */
import type { Group } from '../../../src/group/group.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';

export interface ListState {
  readonly isOpen: boolean;
  readonly items: readonly { readonly text: string; readonly by: string }[];
}

/** Pages add texts. The other commands contain no text. */
export type ListCommand =
  | { readonly op: 'add'; readonly text: string }
  | { readonly op: 'open' | 'close' }
  | { readonly op: 'purge'; readonly user: string };

export type ListGroup = Group<ListState, ListCommand, null>;

export const textsOf = ({ items }: ListState): string[] => items.map(({ text }) => text);

function next(state: ListState, command: ListCommand, by: string): ListState {
  if (command.op === 'purge') return { ...state, items: state.items.filter((item) => item.by !== command.user) };
  if (command.op !== 'add') return { ...state, isOpen: command.op === 'open' };
  if (!state.isOpen) throw new Error('The list is closed.');
  return { ...state, items: [...state.items, { text: command.text, by }] };
}

/** A build accepts only the machines of its own `defineMachine`. */
export const listOf = (define: typeof defineMachine): MachineDefinition<ListState, ListCommand, null> =>
  define<ListState, ListCommand, null>({
    name: 'list',
    may: 'editor',
    initial: { isOpen: true, items: [] },
    apply: (state, command, { author }) => ({ state: next(state, command, author.id), result: null }),
  });

export const list: MachineDefinition<ListState, ListCommand, null> = listOf(defineMachine);

const overflow = (depth: number): number => overflow(depth + 1) + 1;

/** Halts its member at the first command, because a stack overflow depends on the browser. */
export const haltingList: typeof list = defineMachine<ListState, ListCommand, null>({
  name: 'list',
  may: 'editor',
  initial: { isOpen: true, items: [] },
  apply: (state) => ({ state: { ...state, isOpen: overflow(0) > 0 }, result: null }),
});
