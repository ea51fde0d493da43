/**
 * When the optimistic state reapplies pending commands, and when it reuses its result. `test/group/optimistic.test.ts`
 * tests what applications see.
 */
import { expect, test } from 'vitest';
import type { Index, NodeId } from '../../../src/core/types.ts';
import { encodeCommand } from '../../../src/machine/log/log-command.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { Seal } from '../../../src/machine/environment/seal.ts';
import { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import { OptimisticState } from '../../../src/member/commands/optimistic-state.ts';
import type { ProposalHandle } from '../../../src/member/commands/proposal.ts';
import { commandEntry } from '../../machine/log.ts';

let applied = 0;
const machine = defineMachine({
  name: 'list',
  initial: [] as readonly string[],
  apply(state, command: string, context) {
    applied++;
    const item = command === 'time' || command === 'term' ? `at ${context[command]}` : command;
    return { state: [...state, item], result: state.length };
  },
});

/** A member whose commands are committed one by one, and may be overtaken by those of others. */
class Proposer {
  readonly #replica = new ReplicatedMachine(machine);
  #index = 0;
  readonly #proposals = { list: [] as { -readonly [Field in keyof ProposalHandle]: ProposalHandle[Field] }[] };
  /** How often the optimistic state has looked at a pending command. */
  visits = 0;
  author: null | undefined;
  readonly #optimistic = new OptimisticState({
    id: 'me' as NodeId,
    machine: this.#replica,
    leaderClock: { server: null, timesOf: (proposed) => proposed },
    seal: { expected: { seal: null, entries: 0 } },
    proposals: this.#proposals,
    author: () => this.author,
    position: () => ({ index: this.#index, term: 1 }),
  });

  propose(command: string): void {
    const payload = encodeCommand(machine, command);
    const rest = {
      time: 5,
      wallTime: 5,
      sequence: null,
      outboxState: 'not-persisted' as const,
      isPersisted: false,
      needsOutbox: false,
      withdraw: () => false,
    };
    const held = {
      get: (): void => {
        this.visits++;
      },
    };
    const proposal = Object.defineProperty({ payload, appliedAt: null, ...rest }, 'held', held);
    this.#proposals.list = [...this.#proposals.list, proposal];
    this.look();
  }

  #commit(command: string): Index {
    this.#replica.apply(commandEntry(machine, command, { index: ++this.#index }));
    return this.#index;
  }

  commitNext(command: string): void {
    const [next, ...rest] = this.#proposals.list;
    if (next !== undefined) next.appliedAt = this.#commit(command);
    this.#proposals.list = rest;
  }

  outcomes(): unknown[] {
    return this.#proposals.list.map((proposal) => this.#optimistic.outcomeOf(proposal));
  }

  commitOther(command: string): void {
    this.#commit(command);
  }

  /** Returns the optimistic state, and how many commands were applied to compute it. */
  look(): { readonly state: readonly string[]; readonly tries: number } {
    const before = applied;
    const { state } = this.#optimistic;
    return { state, tries: applied - before };
  }
}

test('later pending commands are not reapplied when the first one commits as predicted', () => {
  const proposer = new Proposer();
  for (const command of ['a', 'b', 'c']) proposer.propose(command);
  const { state } = proposer.look();
  expect(state).toEqual(['a', 'b', 'c']);
  proposer.commitNext('a');
  expect(proposer.look()).toEqual({ state, tries: 0 });
  expect(proposer.look().state).toBe(state);
  proposer.propose('d');
  proposer.commitNext('b');
  expect(proposer.look()).toEqual({ state: ['a', 'b', 'c', 'd'], tries: 0 });
});

test('reading an unchanged optimistic state visits no pending command', () => {
  const proposer = new Proposer();
  for (const command of ['a', 'b', 'c']) proposer.propose(command);
  const { visits } = proposer;
  expect(visits).toBeGreaterThan(0);
  expect(proposer.look()).toEqual({ state: ['a', 'b', 'c'], tries: 0 });
  expect(proposer.visits).toBe(visits);
});

test('all pending commands are reapplied after a command of another member commits', () => {
  const proposer = new Proposer();
  for (const command of ['a', 'b']) proposer.propose(command);
  proposer.commitOther('x');
  expect(proposer.look()).toEqual({ state: ['x', 'a', 'b'], tries: 2 });
  proposer.commitNext('a');
  proposer.commitOther('y');
  expect(proposer.look()).toEqual({ state: ['x', 'a', 'y', 'b'], tries: 1 });
});

test('committing a command that reads context.time recomputes the optimistic state with the committed time', () => {
  const proposer = new Proposer();
  for (const command of ['time', 'b']) proposer.propose(command);
  const { state } = proposer.look();
  proposer.commitNext('time');
  const shown = proposer.look();
  expect(shown.tries).toBe(1);
  expect(shown.state[0]).not.toBe(state[0]);
});

test('committing a command that reads context.term reapplies the later pending commands', () => {
  const proposer = new Proposer();
  for (const command of ['term', 'b']) proposer.propose(command);
  proposer.commitNext('term');
  expect(proposer.look()).toEqual({ state: ['at 1', 'b'], tries: 1 });
});

test("the outcomes of pending commands follow another member's command", () => {
  const proposer = new Proposer();
  for (const command of ['a', 'b']) proposer.propose(command);
  expect(proposer.outcomes()).toMatchObject([{ result: 0 }, { result: 1 }]);
  proposer.commitOther('x');
  expect(proposer.outcomes()).toMatchObject([{ result: 1 }, { result: 2 }]);
});

test("a new command is previewed after another member's command that has followed all previewed ones", () => {
  const proposer = new Proposer();
  proposer.propose('a');
  proposer.look();
  proposer.commitNext('a');
  proposer.commitOther('x');
  proposer.propose('b');
  expect(proposer.look().state).toEqual(['a', 'x', 'b']);
});

test('the commands of a user who may not write are not previewed', () => {
  const proposer = new Proposer();
  proposer.author = null;
  proposer.propose('a');
  expect([proposer.look(), proposer.outcomes()]).toEqual([{ state: [], tries: 0 }, [null]]);
});

test('a backlog is predicted with one replacement of the globals, and as its commands are one by one', () => {
  const replacements = new Set<unknown>();
  const dice = defineMachine({
    name: 'dice',
    initial: [] as readonly unknown[],
    apply(state, _: null) {
      replacements.add(Reflect.get(crypto, 'randomUUID'));
      return { state: [...state, Math.random(), Date.now(), new Date().getHours()], result: null };
    },
  });
  const seal: Seal = { timeZone: 'Asia/Tokyo', locale: 'ja-JP', seed: [1, 2], options: null, index: 0, version: 1 };
  const payload = encodeCommand(dice, null);
  const backlog = [1, 2, 3].map((hours) => ({ payload, time: 5, wallTime: hours * 3_600_000 }) as ProposalHandle);
  const proposals = { list: backlog };
  const optimistic = new OptimisticState({
    id: 'me' as NodeId,
    machine: new ReplicatedMachine(dice),
    leaderClock: { server: null, timesOf: (proposed) => proposed },
    seal: { expected: { seal, entries: 0 } },
    proposals,
    position: () => ({ index: 0, term: 1 }),
  });
  const { random } = Math;
  const together = optimistic.state;
  expect([together.length, replacements.size, Math.random]).toEqual([9, 1, random]);

  optimistic.discard();
  const oneByOne = backlog.map((_, i) => {
    proposals.list = backlog.slice(0, i + 1);
    return optimistic.state;
  });
  expect([oneByOne.at(-1), replacements.size]).toEqual([together, 4]);
});
