/**
 * Random branches, merges and reverts of a machine that stores amounts in changing units. The developer writes a
 * migration for a new unit, and otherwise only when asked. The real machine then upgrades a group of each release.
 */
import { assert, expect, test } from 'vitest';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { defineMachine, type ReducerMachine } from '../../../src/machine/define/reducer.ts';
import { MemoryHistory } from './histories.ts';

type Amounts = Readonly<Record<'cash' | 'debt', number>>;
type Rules = Amounts & { readonly limit: number };

interface Made {
  readonly id: string;
  readonly rules: Rules;
  readonly parents: readonly Made[];
  readonly machine: ReducerMachine<Amounts, null, null>;
}

const keys = ['cash', 'debt', 'limit'] as const;

const sourceOf = ({ cash, debt, limit }: Rules): string => `const cashUnit = ${cash};
  export function apply(state, amount) {
    if (amount > ${limit}) throw new Error('Too much');
    return { cash: state.cash + amount * cashUnit, debt: state.debt + amount${debt === 1 ? '' : ` * ${debt}`} };
  }`;

function ancestry(release: Made): Made[] {
  const found = new Set([release]);
  for (const { parents } of found) for (const parent of parents) found.add(parent);
  return [...found];
}

class Team {
  readonly made: Made[] = [];
  readonly #history = new MemoryHistory();
  readonly #random: Random;
  readonly #ignored: string | undefined;

  /** @param ignored a kind of question that is never asked */
  constructor(seed: number, ignored?: string) {
    this.#random = seededRandom(seed);
    this.#ignored = ignored;
    this.made.push(this.#release({ cash: 1, debt: 1, limit: 1000 }, []));
    while (this.made.length < 16) this.made.push(this.#step());
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#random.below(items.length)];
    assert(item !== undefined);
    return item;
  }

  #step(): Made {
    const head = this.#pick(this.made.slice(-4));
    const fresh = this.made.length + 1;
    const rules = { ...head.rules };
    switch (this.#pick(['limit', 'unit', 'revert', 'restore', 'merge', 'merge'] as const)) {
      case 'limit':
        rules.limit = 1000 + fresh;
        expect(this.#history.questions(sourceOf(rules), [head.id])).toEqual([]);
        return this.#release(rules, [head]);
      case 'unit':
        rules[this.#pick(['cash', 'debt'] as const)] = fresh;
        return this.#release(rules, [head], true);
      case 'revert': {
        const commit = this.#pick(ancestry(head));
        const before = (commit.parents[0] ?? commit).rules;
        for (const key of keys) if (before[key] !== commit.rules[key]) rules[key] = before[key];
        return this.#release(rules, [head]);
      }
      case 'restore':
        return this.#release(this.#pick(ancestry(head)).rules, [head]);
      case 'merge': {
        const tips = [...new Set([this.#pick(this.made), head, this.#pick(this.made)])];
        const heads = tips.filter((tip) => !tips.some((other) => other !== tip && ancestry(other).includes(tip)));
        // The developer can resolve each line in favour of any branch.
        for (const key of keys) rules[key] = this.#pick(heads).rules[key];
        return this.#release(rules, heads);
      }
    }
  }

  #release(rules: Rules, parents: readonly Made[], wantsDraft = false): Made {
    const id = String(this.made.length).padStart(10, '0');
    const ids = parents.map((parent) => parent.id);
    const gaps = this.#history.gaps(sourceOf(rules), ids);
    const drafts: Record<string, string> = {};
    const [first, ...merges] = parents.map(({ id: from, rules: old, machine: previous }) => {
      const isAsked = wantsDraft || gaps.get(from)?.some(({ kind }) => kind !== this.#ignored);
      if (!isAsked) return { previous };
      drafts[from] = old.cash === rules.cash && old.debt === rules.debt ? 'state' : 'convert(state)';
      const migrate = (state: unknown): Amounts => {
        const { cash, debt } = state as Amounts;
        return { cash: (cash / old.cash) * rules.cash, debt: (debt / old.debt) * rules.debt };
      };
      return { previous, migrate };
    });
    const machine = defineMachine({
      name: 'box',
      // Each version is used once, so that a number names a release.
      version: 1001 + this.made.length,
      fingerprint: id,
      initial: { cash: 25 * rules.cash, debt: 7 * rules.debt },
      apply: (state: Amounts, _: null) => ({ state, result: null }),
      ...first,
      merges,
    });
    this.#history.add(id, sourceOf(rules), ids, drafts);
    return { id, rules, parents, machine };
  }
}

/** A group can stop at any release, so all paths are right if each upgrade from an ancestor is. */
function wrongUpgrades({ made }: Team): string[] {
  return made.flatMap((to) =>
    ancestry(to)
      .slice(1)
      .flatMap((from) => {
        const group = to.machine.create(from.machine.version);
        group.upgrade(to.machine.version);
        const isRight = group.state.cash === 25 * to.rules.cash && group.state.debt === 7 * to.rules.debt;
        return isRight ? [] : `${from.id} to ${to.id}`;
      }),
  );
}

const seeds = Array.from({ length: 100 }, (_, i) => i);

test('every amount stays right on every path, and a new limit raises no question', () => {
  for (const seed of seeds) expect(wrongUpgrades(new Team(seed)), `seed ${seed}`).toEqual([]);
}, 120_000);

test.each(['skipped', 'reverted'])('an amount goes wrong without the questions about %s migrations', (kind) => {
  expect(seeds.some((seed) => wrongUpgrades(new Team(seed, kind)).length > 0)).toBe(true);
});
