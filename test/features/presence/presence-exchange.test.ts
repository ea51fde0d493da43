/**
 * Presence in virtual time: how often values are sent, how long they are valid, and what counts if messages are lost or
 * reordered.
 */
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { hostOf, type NodeId } from '../../../src/ids.ts';
import { encodeBounded } from '../../../src/machine/data/plain-data.ts';
import { disconnectGraceMs, maxPresent } from '../../../src/features/presence/receiver.ts';
import { PresenceExchange } from '../../../src/features/presence/presence-exchange.ts';
import { defaultPresenceTiming, type PresenceTiming } from '../../../src/group/presence.ts';
import type { PresenceMessage } from '../../../src/transport/messages.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const nodeId = (name: string): NodeId => `${name}.1` as NodeId;
const closed = new RaftError('CLOSED', 'this tab was closed');

/** A few simulated tabs, whose links the test controls. */
class Room {
  readonly clock = new VirtualClock();
  readonly sent: { readonly at: number; readonly message: PresenceMessage }[] = [];
  readonly links = new Set<string>();
  readonly members = new Map<string, PresenceExchange>();
  readonly changes = new Map<string, number>();
  /** Returns whether the link refuses a message because its buffer is full. */
  refuses: (message: PresenceMessage) => boolean = () => false;
  /** Returns whether the network drops a message. */
  loses: (message: PresenceMessage) => boolean = () => false;

  open(name: string, timing: Partial<PresenceTiming> = {}): PresenceExchange {
    const id = nodeId(name);
    const member: PresenceExchange = new PresenceExchange({
      id,
      clock: this.clock,
      timing: { ...defaultPresenceTiming, ...timing },
      send: (message) => this.members.get(name) === member && this.#send(message),
    });
    member.whenChanged(() => this.changes.set(name, (this.changes.get(name) ?? 0) + 1));
    this.members.set(name, member);
    return member;
  }

  #send(message: PresenceMessage): boolean {
    if (!this.links.has(message.from + message.to) || this.refuses(message)) return false;
    this.sent.push({ at: this.clock.now(), message });
    if (this.loses(message)) return true;
    this.clock.after(5, () => this.members.get(hostOf(message.to))?.receive(message));
    return true;
  }

  link(one: string, other: string): void {
    for (const [near, far] of [
      [one, other],
      [other, one],
    ] as const) {
      this.links.add(nodeId(near) + nodeId(far));
      this.members.get(near)?.connected(nodeId(far));
    }
  }

  cut(one: string, other: string): void {
    for (const [near, far] of [
      [one, other],
      [other, one],
    ] as const) {
      this.links.delete(nodeId(near) + nodeId(far));
      this.members.get(near)?.disconnected(nodeId(far));
    }
  }

  /** Returns the values that a member sees, by the name of their sender. */
  seen(name: string): Record<string, unknown> {
    const others = this.members.get(name)?.others() ?? [];
    return Object.fromEntries(others.map(({ member, value }) => [hostOf(member), value]));
  }

  show(name: string, value: unknown): void {
    this.members.get(name)?.set(value === null ? null : encodeBounded(value));
  }
}

function roomOf(names: readonly string[], timing: Partial<PresenceTiming> = {}): Room {
  const room = new Room();
  for (const name of names) room.open(name, timing);
  names.forEach((one, i) => {
    for (const other of names.slice(i + 1)) room.link(one, other);
  });
  return room;
}

describe("a member's value", () => {
  test('reaches all linked members at once, and no others', () => {
    const room = roomOf(['a', 'b']);
    room.open('c');
    room.link('b', 'c');
    room.show('a', { name: 'Ann' });
    room.clock.pass(5);
    expect(room.seen('b')).toEqual({ a: { name: 'Ann' } });
    expect(room.seen('c')).toEqual({});
    expect(room.seen('a')).toEqual({});
  });

  test('is sent to new members; a member without a value sends nothing', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(100);
    room.show('a', 2);
    room.open('c');
    room.link('a', 'c');
    room.link('b', 'c');
    room.clock.pass(60);
    expect(room.seen('c')).toEqual({ a: 2 });
    expect(room.sent.every(({ message }) => message.from === nodeId('a'))).toBe(true);
  });

  test('is the same object until it changes', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', { x: 1 });
    room.clock.pass(5);
    const [first] = room.members.get('b')?.others() ?? [];
    room.clock.pass(60_000);
    room.show('a', { x: 1 });
    room.clock.pass(100);
    expect(room.members.get('b')?.others()[0]).toBe(first);
    expect(room.changes.get('b')).toBe(1);
    room.show('a', { x: 2 });
    room.clock.pass(100);
    const [second] = room.members.get('b')?.others() ?? [];
    expect(second).toMatchObject({ value: { x: 2 }, since: first?.since });
    expect(second?.updated).toBeGreaterThan(first?.updated ?? Infinity);
    expect(Object.isFrozen(second?.value)).toBe(true);
  });

  test('disappears at once when it is withdrawn', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(100);
    room.show('a', null);
    room.clock.pass(5);
    expect(room.seen('b')).toEqual({});
  });
});

describe('the rate of updates', () => {
  test('is limited, with the first update sent immediately and the last value always delivered', () => {
    const room = roomOf(['a', 'b']);
    for (let i = 1; i <= 1000; i++) {
      room.show('a', i);
      room.clock.pass(1);
    }
    // In one second: one at once, and one for each of the twenty ticks.
    expect(room.sent.length).toBeLessThanOrEqual(21);
    expect(room.sent.length).toBeGreaterThanOrEqual(20);
    expect(room.sent[0]?.at).toBe(0);
    const pauses = room.sent.slice(1).map(({ at }, i) => at - (room.sent[i]?.at ?? 0));
    expect(Math.min(...pauses)).toBeGreaterThanOrEqual(50);
    room.clock.pass(55);
    expect(room.seen('b')).toEqual({ a: 1000 });
    const { length } = room.sent;
    room.clock.pass(5000);
    expect(room.sent).toHaveLength(length);
    // After a pause, the next one is sent at once again.
    room.show('a', 'again');
    room.clock.pass(5);
    expect(room.seen('b')).toEqual({ a: 'again' });
  });

  test('follows the updatesPerSecond option', () => {
    const room = roomOf(['a', 'b'], { updatesPerSecond: 4 });
    for (let i = 1; i <= 2000; i++) {
      room.show('a', i);
      room.clock.pass(1);
    }
    expect(room.sent.length).toBeLessThanOrEqual(9);
    expect(room.sent.length).toBeGreaterThanOrEqual(8);
  });

  test('is one frame per link for all changes in one event', () => {
    const room = roomOf(['a', 'b', 'c']);
    for (let i = 1; i <= 10; i++) room.show('a', i);
    room.clock.pass(40);
    expect(room.sent.map(({ message }) => message.to).sort()).toEqual([nodeId('b'), nodeId('c')]);
    expect(room.seen('c')).toEqual({ a: 10 });
  });

  test('does not rise when a timer catches up', () => {
    const calls: (() => void)[] = [];
    let now = 0;
    const sent: number[] = [];
    const id = nodeId('a');
    const member = new PresenceExchange({
      id,
      clock: {
        now: () => now,
        wallTime: () => now,
        after: () => expect.fail('presence needs only its repeating timer'),
        random: () => 0.5,
        every: (_, callback) => {
          calls.push(callback);
          return () => undefined;
        },
        defer: (run) => run(),
        later: (run) => run(),
      },
      timing: defaultPresenceTiming,
      send: () => sent.push(now) > 0,
    });
    member.connected(nodeId('b'));
    const show = (): void => {
      member.set(encodeBounded(now));
    };
    show();
    const pace = calls.at(-1);
    now = 500;
    for (let i = 0; i < 10; i++) {
      show();
      pace?.();
    }
    expect(sent).toEqual([0, 500]);
  });

  test('adapts to backpressure: a congested link later gets only the newest value', () => {
    const room = roomOf(['a', 'b', 'c']);
    room.refuses = ({ to }) => to === nodeId('b');
    for (let i = 1; i <= 1000; i++) {
      room.show('a', i);
      room.clock.pass(1);
    }
    room.clock.pass(100);
    expect(room.seen('b')).toEqual({});
    expect(room.seen('c')).toEqual({ a: 1000 });
    room.refuses = () => false;
    const { length } = room.sent;
    room.clock.pass(60);
    expect(room.sent.slice(length).map(({ message }) => message.to)).toEqual([nodeId('b')]);
    expect(room.seen('b')).toEqual({ a: 1000 });
  });
});

describe('a presence value', () => {
  test('does not expire while its member is online', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(600_000);
    expect(room.seen('b')).toEqual({ a: 1 });
    // Three messages in 30 s, to one other member.
    expect(room.sent.length).toBeLessThanOrEqual(62);
  });

  test('expires when its member is silent, and reappears with the next message', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(5);
    room.loses = () => true;
    room.clock.pass(29_000);
    expect(room.seen('b')).toEqual({ a: 1 });
    room.clock.pass(2000);
    expect(room.seen('b')).toEqual({});
    room.loses = () => false;
    room.clock.pass(10_000);
    expect(room.seen('b')).toEqual({ a: 1 });
  });

  test('expires after the ttlMs of its sender, not that of the receiver', () => {
    const room = new Room();
    room.open('a', { ttlMs: 3000 });
    room.open('b', { ttlMs: 300_000 });
    room.link('a', 'b');
    room.show('a', 1);
    room.show('b', 1);
    room.clock.pass(2500);
    expect(room.seen('b')).toEqual({ a: 1 });
    room.loses = () => true;
    room.clock.pass(3600);
    expect(room.seen('b')).toEqual({});
    expect(room.seen('a')).toEqual({ b: 1 });
  });

  test('survives the loss of two of three messages', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    let count = 0;
    room.loses = () => count++ % 3 !== 0;
    for (let i = 0; i < 200; i++) {
      room.clock.pass(1000);
      expect(room.seen('b')).toEqual({ a: 1 });
    }
  });
});

describe('a closed link', () => {
  test("removes its member's value shortly afterwards", () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(100);
    room.cut('a', 'b');
    room.clock.pass(disconnectGraceMs - 100);
    expect(room.seen('b')).toEqual({ a: 1 });
    room.clock.pass(700);
    expect(room.seen('b')).toEqual({});
  });

  test('removes no other value', () => {
    const room = roomOf(['a', 'b', 'c']);
    room.show('a', 1);
    room.show('c', 1);
    room.clock.pass(100);
    room.cut('a', 'b');
    room.clock.pass(disconnectGraceMs + 500);
    expect(room.seen('b')).toEqual({ c: 1 });
    room.show('b', 2);
    room.clock.pass(100);
    expect(room.seen('c')).toEqual({ a: 1, b: 2 });
  });

  test('that reopens at once changes nothing', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(100);
    const [before] = room.members.get('b')?.others() ?? [];
    room.cut('a', 'b');
    room.clock.pass(1000);
    room.link('a', 'b');
    room.clock.pass(60_000);
    expect(room.members.get('b')?.others()[0]).toBe(before);
    expect(room.changes.get('b')).toBe(1);
  });

  test('of a member that shuts down gracefully removes its value immediately', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 1);
    room.clock.pass(100);
    room.members.get('a')?.close(closed);
    room.clock.pass(5);
    expect(room.seen('b')).toEqual({});
    room.cut('a', 'b');
    room.clock.pass(5000);
    expect(room.changes.get('b')).toBe(2);
  });
});

describe('a reloaded tab', () => {
  const reloaded = (room: Room): void => {
    room.cut('a', 'b');
    room.clock.pass(500);
    room.open('a');
    room.link('a', 'b');
  };

  test('shows its new value, and late messages from before the reload have no effect', () => {
    const room = roomOf(['a', 'b']);
    for (let i = 1; i <= 5; i++) {
      room.show('a', { before: i });
      room.clock.pass(100);
    }
    reloaded(room);
    room.show('a', 'after');
    room.clock.pass(5);
    expect(room.seen('b')).toEqual({ a: 'after' });
    for (const { message } of room.sent) if (message.version > 1) room.members.get('b')?.receive(message);
    expect(room.seen('b')).toEqual({ a: 'after' });
  });

  test('without a value is not shown with its old one', () => {
    const room = roomOf(['a', 'b']);
    room.show('a', 'before');
    room.clock.pass(100);
    reloaded(room);
    room.clock.pass(2100);
    expect(room.seen('b')).toEqual({});
  });

  test('whose clock was set back is still seen', () => {
    const room = roomOf(['a', 'b']);
    for (let i = 1; i <= 5; i++) {
      room.show('a', i);
      room.clock.pass(100);
    }
    room.clock.wallOffset -= 500_000;
    reloaded(room);
    room.show('a', 'after');
    room.clock.pass(5);
    expect(room.seen('b')).toEqual({ a: 'after' });
    room.show('a', 'and after');
    room.clock.pass(60);
    expect(room.seen('b')).toEqual({ a: 'and after' });
  });
});

test('reordered and duplicated frames from before and after a reload never restore an older value', async () => {
  const frame = (run: number, version: number): PresenceMessage => ({
    kind: 'Presence',
    from: nodeId('a'),
    to: nodeId('b'),
    run,
    version,
    ttlMs: 30_000,
    // Every fourth withdraws the value.
    value: version % 4 === 0 ? null : encodeBounded([run, version]),
  });
  const frames = [1, 2].flatMap((run) => [1, 2, 3, 4, 5].map((version) => frame(run, version)));
  const arrivals = fc.array(fc.constantFrom(...frames), { minLength: 1, maxLength: 60 });
  await fc.assert(
    fc.property(arrivals, (arrived) => {
      const room = new Room();
      const member = room.open('b');
      member.connected(nodeId('a'));
      // A new link accepts the first instance that sends. After that, only a later instance replaces it.
      let newest: PresenceMessage | null = null;
      for (const message of arrived) {
        expect(member.receive(message)).toBe(true);
        const isNewer =
          newest === null ||
          message.run > newest.run ||
          (message.run === newest.run && message.version >= newest.version);
        if (isNewer) newest = message;
        const shown = newest?.value === null ? {} : { a: [newest?.run, newest?.version] };
        expect(room.seen('b')).toEqual(shown);
        room.clock.pass(1);
      }
    }),
    { numRuns: 500 },
  );
});

describe('messages that no correct member sends', () => {
  const honest: PresenceMessage = {
    kind: 'Presence',
    from: nodeId('a'),
    to: nodeId('b'),
    run: 1,
    version: 1,
    ttlMs: 30_000,
    value: encodeBounded('fine'),
  };

  test.each<[string, Uint8Array]>([
    ['nothing', new Uint8Array()],
    ['half a value', Uint8Array.of(0xa5, 0x41)],
    ['two values', Uint8Array.of(1, 2)],
    ['null', Uint8Array.of(0xc0)],
    ['more elements than bytes', Uint8Array.of(0xdd, 0xff, 0xff, 0xff, 0xff)],
    ['4,000 nested arrays', new Uint8Array(4000).fill(0x91)],
    ['an extension of MessagePack', Uint8Array.of(0xd4, 0x05, 0x01)],
    ['the key `__proto__`', Uint8Array.of(0x81, 0xa9, ...new TextEncoder().encode('__proto__'), 0x80)],
  ])('are refused if their value is invalid: %s', (_, value) => {
    const room = roomOf(['a', 'b']);
    const member = room.members.get('b');
    expect(member?.receive(honest)).toBe(true);
    expect(member?.receive({ ...honest, version: 2, value })).toBe(false);
    expect(room.seen('b')).toEqual({ a: 'fine' });
  });

  test('are refused if they are for another member', () => {
    const room = roomOf(['a', 'b']);
    expect(room.members.get('b')?.receive({ ...honest, to: nodeId('c') })).toBe(false);
    expect(room.seen('b')).toEqual({});
  });

  test('are refused if there are far too many; the fastest rate, and a backlog of five seconds, are accepted', () => {
    const room = roomOf(['a', 'b']);
    const member = room.members.get('b');
    let version = 0;
    const push = (): boolean | undefined =>
      member?.receive({ ...honest, version: ++version, value: encodeBounded(version) });
    for (let i = 0; i < 3600; i++) {
      expect(push()).toBe(true);
      room.clock.pass(1000 / 60);
    }
    room.clock.pass(4900);
    for (let i = 0; i < 60 * 4.9; i++) expect(push()).toBe(true);
    let taken = 0;
    for (let i = 0; i < 1000; i++) if (push() === true) taken++;
    expect(taken).toBeLessThan(20);
    const before = room.seen('b');
    expect(push()).toBe(false);
    expect(room.seen('b')).toEqual(before);
  });

  test('of very many members are accepted up to a limit', () => {
    const room = new Room();
    const member = room.open('b');
    for (let i = 0; i < maxPresent + 50; i++) {
      const from = nodeId(`h${i}`);
      member.connected(from);
      expect(member.receive({ ...honest, from })).toBe(true);
    }
    expect(member.others()).toHaveLength(maxPresent);
    // The next member gets the freed slot.
    member.disconnected(nodeId('h0'));
    room.clock.pass(disconnectGraceMs + 500);
    member.connected(nodeId('next'));
    member.receive({ ...honest, from: nodeId('next') });
    expect(member.others().map(({ member: id }) => id)).toContain(nodeId('next'));
  });
});

test('a closed member sees no presence values, and set() throws the close reason', () => {
  const room = roomOf(['a', 'b']);
  room.show('a', 1);
  room.show('b', 1);
  room.clock.pass(100);
  const a = room.members.get('a');
  a?.close(closed);
  expect(a?.others()).toEqual([]);
  expect(() => a?.set(encodeBounded(2))).toThrow(closed);
  room.show('b', 2);
  room.clock.pass(60_000);
  expect(a?.others()).toEqual([]);
});

test('no timer runs while no member shows a value', () => {
  const room = roomOf(['a', 'b']);
  room.show('a', 1);
  room.clock.pass(1000);
  room.show('a', null);
  // In virtual time, a cancelled timer still fires once.
  room.clock.pass(20_000);
  expect(room.clock.step(Infinity)).toBe(false);
});

test('a tab without peers runs no timer for its value', () => {
  const room = new Room();
  const every = vi.spyOn(room.clock, 'every');
  const alone = room.open('a');
  alone.set(encodeBounded('cursor'));
  expect(every).not.toHaveBeenCalled();
  alone.connected(nodeId('b'));
  expect(every).toHaveBeenCalledWith(defaultPresenceTiming.ttlMs / 3, expect.any(Function));
});
