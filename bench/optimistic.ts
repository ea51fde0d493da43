/** Measures reading the optimistic state with pending commands after a commit. The baseline is the reducer alone. */
import type { NodeId } from '../src/core/types.ts';
import { Table } from '../src/encoding/immutable-sorted-map.ts';
import { encodeCommand } from '../src/machine/log/log-command.ts';
import { type Applied, defineMachine } from '../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../src/machine/replicated-machine.ts';
import { OptimisticState } from '../src/member/commands/optimistic-state.ts';
import type { ProposalHandle } from '../src/member/commands/proposal.ts';
import { type Measure, timed } from './measure.ts';

const keys = 10_000;
type Cards = Table<string, number>;

const setCard = (cards: Cards, i: number): Applied<Cards, number> => ({
  state: cards.set(`card ${i % keys}`, i),
  result: i,
});

export const optimistic: Measure = (report, { rounds = 7 }) => {
  const initial: Cards = new Table(Array.from({ length: keys }, (_, i) => [`card ${i}`, i]));
  const definition = defineMachine({ name: 'cards', initial, apply: setCard });
  for (const pending of [1, 10, 100]) {
    const machine = new ReplicatedMachine(definition);
    const list = Array.from({ length: pending }, (_, i): ProposalHandle => {
      const payload = encodeCommand(definition, 7919 * i);
      const rest = {
        time: 1,
        wallTime: 1,
        sequence: null,
        outboxState: 'not-persisted' as const,
        isPersisted: false,
        needsOutbox: false,
        withdraw: () => false,
      };
      return { payload, appliedAt: null, ...rest };
    });
    let index = 0;
    let shown: Cards = initial;
    const state = new OptimisticState({
      leaderClock: { server: null, timesOf: (proposed) => proposed },
      id: 'member' as NodeId,
      machine,
      seal: { expected: { seal: null, entries: 0 } },
      proposals: { list },
      position: () => ({ index, term: 1 }),
    });
    const [value = Number.NaN, floor = Number.NaN] = timed(rounds, [
      () => {
        // Another member's command was committed.
        index++;
        shown = state.state;
      },
      () => {
        let cards = initial;
        for (let i = 0; i < pending; i++) cards = setCard(cards, 7919 * i + 1).state;
      },
    ]);
    if (shown === initial) throw new Error('no command was tried');
    report({ name: `optimistic.${pending}`, value, floor, unit: 'ms', n: rounds });
  }
};
