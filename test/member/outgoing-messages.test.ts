/** Coalescing of outgoing messages: a message is dropped only if a later message makes it redundant. */
import { describe, expect, test } from 'vitest';
import type { AppendEntries, AppendEntriesResponse, Entry, Message, NodeId } from '../../src/core/types.ts';
import { OutgoingMessages } from '../../src/member/outgoing-messages.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';

const [a, b, c] = ['a', 'b', 'c'] as unknown as [NodeId, NodeId, NodeId];

function append(to: NodeId, prevIndex: number, commit: number, more: Partial<AppendEntries> = {}): AppendEntries {
  return { kind: 'AppendEntries', from: a, to, term: 1, prevIndex, prevTerm: 1, entries: [], commit, ...more };
}

const news = (to: NodeId, commit: number): AppendEntries => append(to, commit, commit, { needsNoAnswer: true });

const entries = (index: number): readonly Entry[] => [{ index, term: 1, kind: 'command', data: new Uint8Array() }];

const acknowledgement = (to: NodeId, index: number): AppendEntriesResponse => ({
  kind: 'AppendEntriesResponse',
  from: a,
  to,
  term: 1,
  index,
  conflict: null,
});

class Desk {
  readonly sent: MemberMessage[] = [];
  readonly unsent: Message[] = [];
  readonly #turns: (() => void)[] = [];
  readonly awaiting = new Set<NodeId>();
  readonly full = new Set<NodeId>();
  role: 'leader' | 'follower' = 'leader';
  term = 1;
  readonly outgoing: OutgoingMessages;

  constructor() {
    this.outgoing = new OutgoingMessages({
      raft: this,
      transport: {
        send: (to, message) => {
          if (this.full.has(to)) return false;
          this.sent.push(message);
          return true;
        },
      },
      later: (action) => this.#turns.push(action),
      isAwaited: ({ to }) => this.awaiting.has(to),
    });
  }

  reportUnsent(message: Message): void {
    this.unsent.push(message);
  }

  /** Returns the messages sent since the previous call. */
  taken(): MemberMessage[] {
    return this.sent.splice(0);
  }

  turn(): MemberMessage[] {
    for (const action of this.#turns.splice(0)) action();
    return this.taken();
  }
}

describe('a commit notification', () => {
  test('is deferred by one turn, and dropped if an append carries the commit index', () => {
    const desk = new Desk();
    desk.outgoing.send([news(b, 1), news(c, 1)]);
    expect(desk.taken()).toEqual([]);
    const next = append(b, 1, 1, { entries: entries(2) });
    desk.outgoing.send([next]);
    expect(desk.taken()).toEqual([next]);
    expect(desk.turn()).toEqual([news(c, 1)]);
    expect(desk.turn()).toEqual([]);
  });

  test('is coalesced to the latest commit index', () => {
    const desk = new Desk();
    desk.outgoing.send([news(b, 1)]);
    desk.outgoing.send([news(b, 2)]);
    expect(desk.turn()).toEqual([news(b, 2)]);
    desk.outgoing.send([news(b, 3)]);
    expect(desk.turn()).toEqual([news(b, 3)]);
  });

  test('is sent immediately to a member that is waiting for it', () => {
    const desk = new Desk();
    desk.awaiting.add(c);
    desk.outgoing.send([news(b, 1), news(c, 1)]);
    expect(desk.taken()).toEqual([news(c, 1)]);
    expect(desk.turn()).toEqual([news(b, 1)]);
  });

  test('is dropped if the sender is no longer the leader of that term', () => {
    const desk = new Desk();
    desk.outgoing.send([news(b, 1)]);
    desk.role = 'follower';
    expect(desk.turn()).toEqual([]);
    desk.role = 'leader';
    desk.outgoing.send([news(b, 1)]);
    desk.term = 2;
    expect(desk.turn()).toEqual([]);
  });

  test('is reported as unsent when the transport refuses it', () => {
    const desk = new Desk();
    desk.full.add(b);
    desk.outgoing.send([news(b, 1)]);
    expect(desk.turn()).toEqual([]);
    expect(desk.unsent).toEqual([news(b, 1)]);
  });

  test('is not deferred if it requires a response', () => {
    const desk = new Desk();
    desk.outgoing.send([append(b, 1, 1)]);
    expect(desk.taken()).toEqual([append(b, 1, 1)]);
  });
});

describe('consecutive acknowledgements', () => {
  test('are coalesced into the last one', () => {
    const desk = new Desk();
    desk.outgoing.send([acknowledgement(b, 1), acknowledgement(b, 2), acknowledgement(b, 2), acknowledgement(b, 3)]);
    expect(desk.taken()).toEqual([acknowledgement(b, 3)]);
  });

  test('are not coalesced across receivers, terms, decreasing indexes or rejections', () => {
    const desk = new Desk();
    const all = [
      acknowledgement(b, 2),
      acknowledgement(c, 3),
      { ...acknowledgement(c, 4), term: 2 },
      { ...acknowledgement(c, 1), term: 2 },
      { ...acknowledgement(c, 5), conflict: { index: 4, term: 1 } },
      acknowledgement(c, 6),
    ];
    desk.outgoing.send(all);
    expect(desk.taken()).toEqual(all);
  });
});

test('after the transport refuses an append, later appends are skipped for that member only', () => {
  const desk = new Desk();
  desk.full.add(b);
  const first = append(b, 1, 1, { entries: entries(2) });
  const second = append(b, 2, 1, { entries: entries(3) });
  desk.outgoing.send([first, second, append(c, 1, 1)]);
  expect(desk.unsent).toEqual([first]);
  expect(desk.taken()).toEqual([append(c, 1, 1)]);
});
