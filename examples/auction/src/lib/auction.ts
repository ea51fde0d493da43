import { defineMachine, developmentMode } from 'flotilla';
import { z } from 'zod';

/** The smallest amount by which a bid must raise the price. */
export const increment = 10;

export const auction = developmentMode(
  defineMachine({
    name: 'auction',
    initial: { item: '', price: 0, bidder: '', endsAt: 0, closedAt: null as number | null },
    command: z.discriminatedUnion('op', [
      z.object({ op: z.literal('start'), item: z.string().min(1).max(80), seconds: z.number().int().min(1).max(1e6) }),
      z.object({ op: z.literal('bid'), price: z.number().int().max(1e9) }),
      z.object({ op: z.literal('close') }),
    ]),
    // The backend is the owner. Users can only bid.
    may: (_lot, { op }, { role }) => op === 'bid' || role === 'owner',
    due: (lot) => (lot.item && lot.closedAt === null ? { at: lot.endsAt, command: { op: 'close' } } : null),
    apply(lot, command, { time, author }) {
      switch (command.op) {
        case 'start':
          return { state: { ...lot, item: command.item, endsAt: time + command.seconds * 1000 }, result: null };
        case 'bid':
          // A bid can arrive between the deadline and `close`.
          if (time >= lot.endsAt) throw new Error('The auction has ended.');
          if (command.price < lot.price + increment) throw new Error('Someone else was faster.');
          return { state: { ...lot, price: command.price, bidder: author.id }, result: null };
        case 'close':
          return { state: { ...lot, closedAt: time }, result: null };
      }
    },
  }),
);
