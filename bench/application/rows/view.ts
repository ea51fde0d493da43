/** What the three views have in common. A view is a list in which each row calls one hook. */
import type { Group, PresenceSnapshot, ReadableStore } from '../../../src/index.ts';
import type { PredictedCommand } from '../../../src/react/index.ts';
import { type Board, cardOf, type Command } from '../rules.ts';

export type BoardGroup = Group<Board, Command, string | null>;

/** `plain` selects the same text as `state`, from a store that has no group behind it. */
export type Hook = 'plain' | 'state' | 'predictions' | 'presence' | 'connection' | 'users' | 'status';

export interface List {
  readonly group: BoardGroup;
  readonly plain: ReadableStore<Board>;
  readonly hook: Hook;
  readonly rows: readonly number[];
}

/** Renders a list, and returns a function that unmounts it. */
export type View = (target: HTMLElement, list: List) => () => void;

export const textOf = ({ cards }: Board, row: number): string | undefined => cards[row]?.text;

export function isPending(all: readonly PredictedCommand<Command, unknown>[], row: number): boolean {
  const { id } = cardOf(row);
  return all.some(({ command }) => command.id === id);
}

export const isVisited = ({ all }: PresenceSnapshot<unknown>, row: number): boolean =>
  all.some(({ value }) => value === row);
