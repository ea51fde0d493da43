/** Runs the guides' recipes for ids, dates, random numbers and games, as they are printed. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Group, MachineDefinition, Submitted } from 'flotilla';
import { openCluster } from 'flotilla/testing';
import { DateTime, Settings } from 'luxon';
import { createElement, type FunctionComponent } from 'react';
import { renderToStaticMarkup } from 'react-dom/server';
import { assert, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { utcRegion, withRegion } from '../src/machine/environment/region.ts';

/** Imports the code block of `guide` that exports `name`. */
async function recipe(guide: string, name: string): Promise<unknown> {
  const parts = readFileSync(`docs/guides/${guide}`, 'utf8').split(/^```.*\n/m);
  const code = parts.find((part) => part.includes(`export const ${name} = `));
  if (code === undefined) throw new Error(`${guide} does not define ${name}`);
  mkdirSync('dist/recipes', { recursive: true });
  const file = resolve(`dist/recipes/${name}.ts`);
  writeFileSync(file, code);
  return import(/* @vite-ignore */ file);
}

interface Match {
  readonly game: { readonly turn: number; readonly die: number | null; readonly pieces: readonly number[] };
  readonly players: readonly { readonly id: string; readonly hash: string }[];
  readonly loser: string | null;
}

interface Race extends Match {
  join(): Submitted<null>;
  roll(): Submitted<null>;
  move(piece: number): Submitted<null>;
}

const { list } = (await recipe('state-machines.md', 'list')) as {
  list: MachineDefinition<{ id: string; text: string }[], object, null>;
};
const { game } = (await recipe('determinism.md', 'game')) as {
  game: MachineDefinition<{ deck: number[] }, string, null>;
};
const { club } = (await recipe('determinism.md', 'club')) as {
  club: MachineDefinition<{ names: string[]; turns: string[] }, object, null>;
};
const weekends = (await recipe('determinism.md', 'isWeekendInLuxon')) as {
  isWeekendInDateFns: (day: string) => boolean;
  isWeekendInDayjs: (at: number) => boolean;
  isWeekendInLuxon: (at: number) => boolean;
};
const { race, useRace, GroupProvider } = (await recipe('recipes.md', 'race')) as {
  race: MachineDefinition<Match, object, null>;
  useRace: () => Race;
  GroupProvider: FunctionComponent<{ group: Group<Match, object, null> }>;
};

async function open<State, Command>(machine: MachineDefinition<State, Command, null>, seed = 1) {
  const cluster = await openCluster({ machine, members: 3, seed });
  onTestFinished(() => cluster.close());
  const [ann, bob, eve] = cluster.members;
  assert(ann && bob && eve);
  return { cluster, ann, bob, eve };
}

test("removing an item by its optimistic id keeps another user's item", async () => {
  const { cluster, ann, bob } = await open(list);
  const outage = await bob.offline();
  await ann.propose({ op: 'add', id: crypto.randomUUID(), text: 'bread' });
  const added = bob.group.propose({ op: 'add', id: crypto.randomUUID(), text: 'typo' });
  const removed = bob.group.propose({ op: 'remove', id: bob.group.optimistic.at(-1)?.id });
  await outage.undo();
  await cluster.wait(Promise.all([added, removed]));
  expect(bob.group.state.map(({ text }) => text)).toEqual(['bread']);
});

test('games with the same log positions get different, complete decks', async () => {
  const decks = new Set<string>();
  for (let count = 0; count < 3; count++) {
    const { ann, bob } = await open(game, count + 1);
    await ann.propose('shuffle');
    const { deck } = await bob.read();
    expect(deck).toEqual(ann.group.state.deck);
    expect(deck.toSorted((a, b) => a - b)).toEqual([...Array(52).keys()]);
    decks.add(String(deck));
  }
  expect(decks.size).toBe(3);
});

/** Returns what the recipe's hook gives to a page that renders now. */
function pageOf({ group }: { readonly group: Group<Match, object, null> }): Race {
  const rendered: Race[] = [];
  const Page = (): null => (rendered.push(useRace()), null);
  renderToStaticMarkup(createElement(GroupProvider, { group }, createElement(Page)));
  return rendered[0] ?? expect.unreachable();
}

/** Opens a hosted game in which Ann and Bob play, and Eve watches. */
async function openRace() {
  // Node has `localStorage` only with a file for it.
  const stored = new Map<string, string>();
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => stored.get(key) ?? null,
    setItem: (key: string, value: string) => stored.set(key, value),
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  const cluster = await openCluster({ machine: race, members: 3, hosted: true, outbox: true });
  onTestFinished(() => cluster.close());
  const [ann, bob, eve] = cluster.members;
  assert(ann && bob && eve);
  async function saved({ error, proposed }: Submitted<null>): Promise<void> {
    assert(proposed, error?.message);
    await cluster.wait(proposed);
    await cluster.advance(1000);
  }
  for (const player of [ann, bob]) await saved(pageOf(player).join());
  return { cluster, ann, bob, eve, saved };
}

describe('the turn-based game', () => {
  test('gives every face, shows the final one at once, and moves by it', async () => {
    const { ann, bob, eve, saved } = await openRace();
    const faces = new Set<number | null>();
    const pieces = [0, 0, 0, 0];
    for (let turn = 0; turn < 200 && faces.size < 6; turn++) {
      const player = turn % 2 === 0 ? ann : bob;
      const rolled = pageOf(player).roll();
      const { die } = pageOf(player).game;
      await saved(rolled);
      expect(eve.group.state.game.die).toBe(die);
      faces.add(die);
      await saved(pageOf(player).move(1));
      const piece = 2 * (turn % 2) + 1;
      pieces[piece] = (pieces[piece] ?? 0) + (die ?? 0);
    }
    expect(faces).toEqual(new Set([1, 2, 3, 4, 5, 6]));
    expect(eve.group.state.game.pieces).toEqual(pieces);
  });

  test("refuses a move that was made offline, and arrives in its player's next turn", async () => {
    const { cluster, ann, bob, saved } = await openRace();
    await saved(pageOf(ann).roll());
    const outage = await ann.offline();
    const { proposed } = pageOf(ann).move(0);
    assert(proposed);
    await cluster.advance(65_000);
    await saved(pageOf(bob).roll());
    await saved(pageOf(bob).move(0));
    await outage.undo();
    await expect(cluster.wait(proposed)).rejects.toThrow('That turn is over.');
    expect(ann.group.state.game).toMatchObject({ turn: 2, pieces: [0, 0, expect.any(Number), 0] });
    await saved(pageOf(ann).roll());
  });

  test('gives no second roll, no other secret, and no turn to another user', async () => {
    const { cluster, ann, bob, eve, saved } = await openRace();
    expect(pageOf(eve).join().error?.userMessage).toBe('There is no seat for you.');
    expect(pageOf(bob).roll().error?.userMessage).toBe('It is not your turn.');
    expect(pageOf(ann).move(0).error?.userMessage).toBe('Roll once, and then move.');
    await expect(bob.propose({ type: 'timeout' })).rejects.toThrow('Only the clock');
    await expect(ann.propose({ type: 'roll', turn: 0, secret: 'six', hash: '' })).rejects.toThrow('in the browser');
    await saved(pageOf(ann).roll());
    expect(pageOf(ann).roll().error?.userMessage).toBe('Roll once, and then move.');
    await saved(pageOf(ann).move(0));
    await cluster.advance(65_000);
    expect(eve.group.state.loser).toBe(bob.group.me?.id);
    expect(pageOf(bob).roll().error?.userMessage).toBe('The game is not running.');
  });
});

describe('the club, for a user in Los Angeles', () => {
  beforeEach(() => {
    vi.stubEnv('TZ', 'America/Los_Angeles');
    return () => vi.unstubAllEnvs();
  });

  test.each([
    ['2030-03-29T23:59+01:00', false],
    ['2030-03-30T00:00+01:00', true],
    ['2030-03-31T23:59+02:00', true],
    ['2030-04-01T00:00+02:00', false],
  ])('%s is at its weekend: %s', async (time, isWeekend) => {
    const at = Date.parse(time);
    const { ann } = await open(club);
    const outcome = await ann.propose({ name: 'Ann', at }).catch(String);
    expect(outcome).toEqual(isWeekend ? expect.stringContaining('closed on weekends') : null);
    const { isWeekendInDateFns, isWeekendInDayjs, isWeekendInLuxon } = weekends;
    const ask = () => [isWeekendInDateFns(time.slice(0, 10)), isWeekendInDayjs(at), isWeekendInLuxon(at)];
    expect(withRegion(utcRegion, ask)).toEqual([isWeekend, isWeekend, isWeekend]);
  });

  test('sorts the names, and gives each a turn', async () => {
    const { ann } = await open(club);
    for (const name of ['Zoe', 'bo', 'Örjan', 'Åsa']) await ann.propose({ name, at: 0 });
    const { names, turns } = ann.group.state;
    expect(names).toEqual(['Åsa', 'bo', 'Örjan', 'Zoe']);
    expect(turns).not.toEqual(names);
    expect(turns.toSorted()).toEqual(names.toSorted());
  });

  test.each(['page', 'rules'])("the remedies keep Luxon's caches apart if the %s come first", (first) => {
    const { defaultLocale } = Settings;
    onTestFinished(() => void (Settings.defaultLocale = defaultLocale));
    Settings.resetCaches();
    Settings.defaultLocale = 'de-DE';
    const format = (time: DateTime) => time.plus({ days: 1 }).toLocaleString({ weekday: 'long', hour: 'numeric' });
    const inPage = () => format(DateTime.fromMillis(0));
    const inRules = () => withRegion(utcRegion, () => format(DateTime.fromMillis(0, { zone: 'UTC', locale: 'de-DE' })));
    (first === 'page' ? inPage : inRules)();
    expect([inPage(), inRules()]).toEqual(['Donnerstag, 16 Uhr', 'Freitag, 00 Uhr']);
  });
});
