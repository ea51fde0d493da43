import { defineMachine, developmentMode, type MachineDefinition } from 'flotilla';

/** A shopping list. A command is an item to add. Edit `apply` while the page is open: the commands are replayed. */
export const list: MachineDefinition<readonly string[], string, number> = developmentMode(
  defineMachine({
    name: 'shopping list',
    initial: [] as readonly string[],
    apply: (items: readonly string[], item: string) => ({ state: [...items, item], result: items.length + 1 }),
  }),
);
