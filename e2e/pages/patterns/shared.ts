/** What the three implementations of the component patterns share. */
import { defineMachine, type Group, type MachineDefinition } from '../../../src/index.ts';

export type Items = Readonly<Record<string, { readonly text: string }>>;

/** Sets the text of an item, or with null removes the item. */
export type Edit = readonly [id: string, text: string | null];

export type ItemGroup = Group<Items, Edit, null>;

export const machine: MachineDefinition<Items, Edit, null> = defineMachine({
  name: 'items',
  initial: {},
  apply(items: Items, [id, text]: Edit) {
    const { [id]: _, ...others } = items;
    return { state: text === null ? others : { ...items, [id]: { text } }, result: null };
  },
});

export interface AppProps {
  /** The key of `useOpenGroup`. */
  readonly room: string;
  readonly open: (room: string) => Promise<ItemGroup>;
  /** Replaces the opened group, without unmounting the list. */
  readonly other: ItemGroup | null;
}

/** Mounts or updates the application, or with null unmounts it. */
export type Show = (props: AppProps | null) => void;

/** The texts that the effects of the rows have seen. */
export const effects: string[] = [];

/** Throws for a missing item, as `items[id].text` does, and for the text "broken". */
export function textOf(items: Items, id: string): string {
  const text = items[id]?.text;
  if (text === undefined || text === 'broken') throw new Error(`cannot show ${id}`);
  return text;
}
