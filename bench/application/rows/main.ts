/** The page of `npm run bench -- application rows`: a board in a group, and a list of its cards in each framework. */
import { createGroup, type SyncTracker, trackSync } from '../../../src/index.ts';
import { additionsOf, type Board, cardOf, type Command, machine, reduce } from '../rules.ts';
import { react } from './react.ts';
import { svelte } from './svelte.ts';
import { type BoardGroup, type Hook, textOf } from './view.ts';
import { vue } from './vue.ts';

export type Framework = 'react' | 'vue' | 'svelte';

const views = { react, vue, svelte };

export type Action = 'edit' | 'submit' | 'undo' | 'visit';

const nextTask = (): Promise<void> => scheduler.postTask(() => undefined, { priority: 'background' });

class RowsBench {
  #opened: { readonly group: BoardGroup; readonly sync: SyncTracker<Command> } | undefined;
  #board: Board = { cards: [] };
  readonly #listeners = new Set<(board: Board) => void>();
  #unmount: (() => void) | undefined;
  #changes = 0;

  get #open(): { readonly group: BoardGroup; readonly sync: SyncTracker<Command> } {
    if (this.#opened === undefined) throw new Error('no group is open');
    return this.#opened;
  }

  async open(cards: number): Promise<void> {
    const group = await createGroup({ machine });
    await Promise.all(additionsOf(cards).map((command) => group.propose(command, { timeoutMs: Infinity })));
    const sync = trackSync(group, {
      describe: ({ text }) => text,
      invert: ({ id, text }, was) => (was === null ? null : { op: 'edit' as const, id, was: text, text: was }),
    });
    sync.subscribe(() => undefined);
    this.#opened = { group, sync };
  }

  async mount(framework: Framework, hook: Hook): Promise<void> {
    const { group } = this.#open;
    this.#board = group.state;
    const plain = {
      getSnapshot: () => this.#board,
      subscribe: (listener: (board: Board) => void) => {
        this.#listeners.add(listener);
        listener(this.#board);
        return () => void this.#listeners.delete(listener);
      },
    };
    // Layout would cost the same in each view, and hide their differences.
    document.body.hidden = true;
    this.#unmount = views[framework](document.body, { group, plain, hook, rows: [...group.state.cards.keys()] });
    await nextTask();
  }

  async unmount(): Promise<void> {
    this.#unmount?.();
    await nextTask();
  }

  /** Waits after each change until it is saved and rendered. */
  async repeat(action: Action, count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.#take(action, ++this.#changes % this.#board.cards.length);
      await this.#saved();
      await nextTask();
    }
  }

  /** Whether each row shows the text of its card. */
  isCurrent(hook: 'plain' | 'state'): boolean {
    const { cards } = hook === 'plain' ? this.#board : this.#open.group.state;
    return document.body.textContent.trim() === cards.map(({ text }) => text).join('');
  }

  #take(action: Action, row: number): void {
    const { group, sync } = this.#open;
    const was = textOf(action === 'edit' ? this.#board : group.state, row) ?? '';
    const command: Command = { op: 'edit', id: cardOf(row).id, was, text: `Edit ${this.#changes}` };
    if (action === 'undo') sync.undo();
    else if (action === 'visit') group.presence.set(row);
    else if (action === 'submit') {
      const { error } = sync.submit(command);
      if (error) throw error;
    } else {
      this.#board = reduce(this.#board, command).state;
      for (const listener of this.#listeners) listener(this.#board);
    }
  }

  async #saved(): Promise<void> {
    await Promise.all(this.#open.group.pending.map(({ settled }) => settled));
  }
}

export type { RowsBench };

Object.assign(globalThis, { bench: new RowsBench() });
