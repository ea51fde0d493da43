/** Runs the guides' recipes for ids, dates and random numbers, as they are printed. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Group, MachineDefinition } from 'flotilla';
import { openCluster } from 'flotilla/testing';
import { DateTime, Settings } from 'luxon';
import { assert, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { utcRegion, withRegion } from '../src/machine/region.ts';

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

interface Dice {
  readonly players: readonly { readonly hash?: string; readonly secret?: string }[];
  readonly die: number | null;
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
const { dice, takePart } = (await recipe('recipes.md', 'dice')) as {
  dice: MachineDefinition<Dice, object, null>;
  takePart: (group: Group<Dice, object, null>, onError: (error: unknown) => void) => () => void;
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

/** Opens a game in which Ann and Bob play, and Eve watches. */
async function openTable() {
  // Node 20 has no `localStorage`.
  const stored = new Map<string, string>();
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => stored.get(key) ?? null,
    setItem: (key: string, value: string) => stored.set(key, value),
    removeItem: (key: string) => stored.delete(key),
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  const { cluster, ann, bob, eve } = await open(dice);
  for (const player of [ann, bob]) await player.propose({ op: 'join' });
  return { cluster, ann, bob, eve, onError: vi.fn<(error: unknown) => void>() };
}

describe('the fair roll', () => {
  test('gives every face, and none in the optimistic state, also if a player answers twice', async () => {
    const { cluster, ann, bob, eve, onError } = await openTable();
    for (const { group } of [ann, bob, bob, eve]) takePart(group, onError);
    const faces = new Set<number | null>();
    for (let count = 0; count < 200 && faces.size < 6; count++) {
      const rolled = bob.group.propose({ op: 'roll' });
      expect(bob.group.optimistic.die).toBeNull();
      await cluster.wait(rolled);
      await cluster.advance(2000);
      faces.add((await eve.read()).die);
    }
    expect(faces).toEqual(new Set([1, 2, 3, 4, 5, 6]));
    expect(onError).not.toHaveBeenCalled();
  });

  test('keeps a secret until all have committed, and reveals it after a reload', async () => {
    const { cluster, ann, bob, onError } = await openTable();
    takePart(ann.group, onError);
    await ann.propose({ op: 'roll' });
    await cluster.advance(2000);
    const [waiting] = (await bob.read()).players;
    expect(waiting).toHaveProperty('hash');
    expect(waiting).not.toHaveProperty('secret');
    await ann.reload();
    for (const { group } of [ann, bob]) takePart(group, onError);
    await cluster.advance(10_000);
    expect((await bob.read()).die).not.toBeNull();
    expect(onError).not.toHaveBeenCalled();
  });

  test("gives a player who has seen the other's secret no way to change the roll", async () => {
    const { cluster, ann, bob, eve, onError } = await openTable();
    takePart(ann.group, onError);
    await ann.propose({ op: 'roll' });
    await cluster.advance(2000);
    const copied = (await bob.read()).players[0]?.hash;
    await bob.propose({ op: 'commit', round: 0, value: 'late' });
    await bob.propose({ op: 'commit', round: 1, value: copied });
    await cluster.advance(2000);
    const seen = await bob.read();
    expect(seen.players[1]?.hash).toBe(copied);
    const reveal = { op: 'reveal', round: 1, value: seen.players[0]?.secret };
    await expect(bob.propose(reveal)).rejects.toThrow('not your secret');
    await expect(bob.propose({ op: 'roll' })).rejects.toThrow('Wait for the other players');
    await expect(eve.propose({ op: 'join' })).rejects.toThrow('full');
    await expect(eve.propose(reveal)).rejects.toThrow('not playing');
    await bob.propose({ op: 'commit', round: 1, value: 'another' });
    expect(await bob.read()).toEqual(seen);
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
