/**
 * Two users of the starter edit, undo, redo, retry and go offline at random. A saved text of one disappears only if the
 * other has had it before her: in the card that she changed, or in the notice whose button she pressed. That it was
 * somewhere on her screen is not enough. `FIRST_SEED` and `SEEDS` choose other runs.
 */
import { expect, test } from 'vitest';
import type { SyncNotice } from '../../src/sync/types.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import { cases } from '../cases.ts';
import {
  type Board,
  type BoardUser,
  type BoardUsers,
  cardsOf,
  type ColumnId,
  openBoard,
  textsOf,
} from './board-users.ts';

const columnIds = ['todo', 'doing', 'done'] as const;
const steps = 250;
const firstSeed = Number(process.env.FIRST_SEED ?? 1);
const seeds = Array.from({ length: Number(process.env.SEEDS ?? cases(8)) }, (_, i) => firstSeed + i);

const allTexts = (board: Board): string[] => [board.title, ...textsOf(board)];

class RandomUser {
  readonly user: BoardUser;
  /** The texts that she has had before her. */
  readonly seen = new Set<string>();
  /** The texts that her saved commands have removed or replaced. */
  readonly replaced = new Set<string>();
  readonly #dice: Dice;
  #written = 0;
  #isOnline = true;

  constructor(user: BoardUser, dice: Dice) {
    this.user = user;
    this.#dice = dice;
    user.sync.onPropose(({ settled }) => {
      settled.then(
        (inverse) => this.replaced.add(inverse.text ?? inverse.title ?? ''),
        () => undefined,
      );
    });
  }

  /** Each text is unique, names its author, and is no part of another. */
  #newText(): string {
    return `${this.user.name} ${++this.#written}.`;
  }

  act(): void {
    const { user } = this;
    const dice = this.#dice;
    const board = user.group.optimistic;
    const card = dice.pick(cardsOf(board));
    const column = dice.pick(columnIds);
    const moves = [
      { weight: cardsOf(board).length < 4 ? 4 : 0.5, run: () => user.add(this.#newText(), column) },
      { weight: 5, run: () => card && this.#type(card.id, card.text) },
      { weight: 1, run: () => this.#type('title', board.title) },
      { weight: 2, run: () => card && this.#remove(card) },
      { weight: 1, run: () => card && this.#move(card.id, column) },
      { weight: 5, run: user.sync.undo },
      { weight: 3, run: user.sync.redo },
      { weight: 3, run: () => this.#press(dice.pick(this.#notices())) },
      { weight: 1, run: () => this.#press(user.notices('summary')[0]) },
      { weight: 1.5, run: () => user.setOnline((this.#isOnline = !this.#isOnline)) },
    ];
    dice.weighted(moves)?.run();
  }

  #type(field: string, shown: string): void {
    const draft = this.user.sync.draft(field);
    // An open editor hides the saved text.
    if (draft.getSnapshot() === undefined) this.seen.add(shown);
    draft.type(this.#newText());
    if (this.#dice.chance(0.75)) draft.save();
  }

  #remove({ id, text }: { readonly id: string; readonly text: string }): void {
    this.seen.add(text);
    this.user.remove(id);
  }

  #move(id: string, to: ColumnId): void {
    const { columns } = this.user.group.optimistic;
    const from = columnIds.find((column) => columns[column].some((card) => card.id === id));
    this.user.sync.submit({ op: 'move', id, from, to, before: null });
  }

  #notices(): SyncNotice[] {
    return ['refused', 'draft', 'error'].flatMap((kind) => this.user.notices(kind));
  }

  /** The first button retries or saves. */
  #press(notice: SyncNotice | undefined): void {
    if (notice === undefined) return;
    for (const [text] of `${notice.quote} ${notice.text}`.matchAll(/(Ann|Ben) \d+\./g)) this.seen.add(text);
    void notice.actions.at(this.#dice.chance(0.85) ? 0 : -1)?.run();
  }

  /** Ends with nothing left to decide. */
  async discardAll({ time }: BoardUsers): Promise<void> {
    for (const notice of this.#notices()) await time.outcome(notice.actions.at(-1)?.run() ?? Promise.resolve(''));
    for (const field of ['title', ...cardsOf(this.user.group.state).map(({ id }) => id)])
      this.user.sync.draft(field).discard();
  }
}

test.for(seeds)('no saved text disappears unseen, seed %i', async (seed) => {
  const world = await openBoard(seed);
  const { time, voter, settle } = world;
  const dice = new Dice(seed, 0);
  const users = [world.ann, world.ben].map((user) => new RandomUser(user, dice));
  const saved = new Set<string>();
  voter.subscribe((board) => allTexts(board).forEach((text) => saved.add(text)));

  for (let step = 0; step < steps; step++) {
    dice.pick(users)?.act();
    // The short pauses leave commands unsent or in flight.
    const pauseMs = dice.pick([0, 0, 5, 15, 50, 400]);
    if (pauseMs > 0) await time.pass(pauseMs);
  }
  for (const { user } of users) user.setOnline(true);
  await settle();
  for (const user of users) await user.discardAll(world);
  await settle();

  for (const { user, seen, replaced } of users) {
    const ofOther = [...replaced].filter((text) => /^(Ann|Ben)/.test(text) && !text.startsWith(user.name));
    expect(
      ofOther.filter((text) => !seen.has(text)),
      `what ${user.name} has replaced unseen`,
    ).toEqual([]);
    expect([user.sync.getSnapshot().state, user.group.state]).toEqual(['saved', voter.state]);
  }
  const gone = [...saved].filter((text) => !allTexts(voter.state).includes(text));
  expect(gone.length).toBeGreaterThan(3);
  expect(gone.filter((text) => users.every(({ replaced }) => !replaced.has(text)))).toEqual([]);
});
