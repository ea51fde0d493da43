/** Tests the simulator's components: the event queue, clocks, network, disks, and the quorum overlap check. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import type { Configuration, Entry, NodeId } from '../../../../src/core/types.ts';
import { quorumsMeet } from '../../../../toolkit/simulation/checkers/configuration-checker.ts';
import { EventQueue } from '../../../../toolkit/world/event-queue.ts';
import type { Station } from '../../../../toolkit/simulation/cluster/delivery.ts';
import { type NetworkOptions, nodeId, SimNetwork } from '../../../../toolkit/simulation/cluster/network.ts';
import { ProcessClock } from '../../../../toolkit/world/process-clock.ts';
import { SimDisk } from '../../../../toolkit/world/sim-disk.ts';
import { type DiskFaults, healthyDisk, SimStorage } from '../../../../toolkit/world/sim-storage.ts';
import { canonicalText } from '../../../../toolkit/simulation/simulate.ts';
import type { MemberMessage } from '../../../../src/transport/messages.ts';
import { noMembers } from '../checkers/handmade-members.ts';

function runAll(queue: EventQueue, until = Number.POSITIVE_INFINITY): void {
  while (queue.size > 0 && queue.now < until) queue.step();
}

describe('the event queue', () => {
  it('runs events in time order, and simultaneous events in the order in which they were scheduled', () => {
    const queue = new EventQueue();
    const random = seededRandom(1);
    const expected: (readonly [number, number])[] = [];
    const seen: (readonly [number, number])[] = [];
    for (let i = 0; i < 500; i++) {
      const at = random.below(50);
      expected.push([at, i]);
      queue.after(at, () => seen.push([queue.now, i]));
    }
    runAll(queue);
    expect(seen).toEqual(expected.sort((a, b) => a[0] - b[0] || a[1] - b[1]));
  });

  it('treats a negative delay as zero, and returns false from step() when it is empty', () => {
    const queue = new EventQueue();
    const seen: number[] = [];
    queue.after(10, () => queue.after(-5, () => seen.push(queue.now)));
    runAll(queue);
    expect(seen).toEqual([10]);
    expect(queue.step()).toBe(false);
  });
});

describe('the clock of a process', () => {
  function clockAt(): {
    readonly queue: EventQueue;
    readonly clock: ProcessClock;
    readonly pass: (ms: number) => void;
  } {
    const queue = new EventQueue();
    const clock = new ProcessClock(queue);
    const pass = (ms: number): void => {
      const end = queue.now + ms;
      const alarm = { rings: false };
      queue.after(ms, () => (alarm.rings = true));
      while (!alarm.rings && queue.now <= end) queue.step();
    };
    return { queue, clock, pass };
  }

  it('can run faster than simulated time, or stand still', () => {
    const { clock, pass } = clockAt();
    pass(1_000);
    clock.setRate(1.1);
    pass(1_000);
    clock.setRate(0);
    pass(1_000);
    clock.setRate(1);
    pass(1_000);
    expect(clock.now()).toBeCloseTo(3_100, 2);
  });

  it('can jump forward, shift only its wall time, and have a coarse resolution', () => {
    const { clock, pass } = clockAt();
    pass(105);
    clock.wallOffset -= 60_000;
    expect(clock.now()).toBeCloseTo(105, 2);
    expect(clock.wallTime()).toBeLessThan(1_700_000_000_000);
    clock.jump(3_600_000);
    expect(clock.now()).toBeCloseTo(3_600_105, 2);
    clock.setResolution(50);
    expect(clock.now()).toBe(3_600_100);
  });

  it('can limit timers to one per second, as in a hidden tab', () => {
    const { clock, pass } = clockAt();
    let ticks = 0;
    const stop = clock.every(100, () => ticks++);
    pass(1_001);
    expect(ticks).toBe(10);
    clock.clampTimers(1_000);
    pass(5_001);
    expect(ticks).toBe(15);
    stop();
    pass(5_000);
    expect(ticks).toBe(15);
  });
});

class FakeStation implements Station {
  readonly name: string;
  isRunning = true;
  readonly delivered: number[] = [];
  readonly peers = new Set<string>();

  constructor(name: string) {
    this.name = name;
  }

  connected(to: Station): void {
    this.peers.add(to.name);
  }

  disconnected(from: Station): void {
    this.peers.delete(from.name);
  }

  received(message: MemberMessage): void {
    if (message.kind === 'TimeoutNow') this.delivered.push(message.term);
  }
}

describe('the network', () => {
  const calm = { loss: 0, duplication: 0, replay: 0, minDelay: 1, maxDelay: 20, heavyTail: 0, reorders: false };

  function connect(faults: Partial<NetworkOptions['faults']> = {}, asBytes = false) {
    const queue = new EventQueue();
    const network = new SimNetwork(queue, seededRandom(3), {
      asBytes,
      highWaterBytes: 1_000,
      faults: { ...calm, ...faults },
    });
    const a = new FakeStation('a');
    const b = new FakeStation('b');
    network.add(a);
    network.add(b);
    runAll(queue);
    const send = (count: number): boolean[] =>
      Array.from({ length: count }, (_, i) => {
        const route = { from: nodeId('a'), to: nodeId('b') };
        const message: MemberMessage = {
          kind: 'TimeoutNow',
          ...route,
          term: i + 1,
          commit: 0,
          needs: null,
          vote: null,
        };
        return network.send('a', 'b', message, 'control');
      });
    return { queue, network, a, b, send };
  }

  const inOrder = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

  it.each([false, true])('delivers messages in order (as bytes: %s)', (asBytes) => {
    const { queue, a, b, send } = connect({}, asBytes);
    expect(a.peers).toEqual(new Set(['b']));
    expect(send(50)).not.toContain(false);
    runAll(queue);
    expect(b.delivered).toEqual(inOrder(50));
  });

  it('applies endFaults() also to a node that is added afterwards', () => {
    const { queue, network } = connect({ loss: 300, reorders: true, maxDelay: 50 });
    network.endFaults(20);
    network.add(new FakeStation('c'));
    runAll(queue);
    expect(network.paths).toHaveLength(6);
    for (const path of network.paths) expect(path).toMatchObject(calm);
  });

  it('does not hold new messages behind delayed ones after clearQueues()', () => {
    const { queue, network, b, send } = connect();
    Object.assign(network.path('a', 'b'), { minDelay: 60_000, maxDelay: 60_000 });
    send(2);
    Object.assign(network.path('a', 'b'), calm);
    network.clearQueues();
    send(1);
    runAll(queue);
    expect(b.delivered).toEqual([1, 1, 2]);
  });

  it('loses, repeats and reorders messages on demand', () => {
    const losing = connect({ loss: 300 });
    losing.send(200);
    runAll(losing.queue);
    expect(losing.b.delivered.length).toBeLessThan(180);
    expect(losing.b.delivered).toEqual(losing.b.delivered.toSorted((x, y) => x - y));

    const repeating = connect({ duplication: 300 });
    repeating.send(200);
    runAll(repeating.queue);
    expect(repeating.b.delivered.length).toBeGreaterThan(220);

    const reordering = connect({ reorders: true });
    reordering.send(200);
    runAll(reordering.queue);
    expect(reordering.b.delivered).not.toEqual(inOrder(200));
    expect(reordering.b.delivered.toSorted((x, y) => x - y)).toEqual(inOrder(200));
  });

  it('drops messages silently on a one-way cut, and closes the connection once both directions are cut', () => {
    const { queue, network, a, b, send } = connect();
    network.cut('a', 'b');
    expect(send(3)).not.toContain(false);
    runAll(queue);
    expect(b.delivered).toEqual([]);
    expect(network.path('a', 'b').isOpen).toBe(true);
    network.cut('b', 'a');
    runAll(queue);
    expect(network.path('a', 'b').isOpen).toBe(false);
    expect([...a.peers, ...b.peers]).toEqual([]);
  });

  it('refuses messages while a queue is full', () => {
    const { network, send } = connect();
    network.path('a', 'b').isFull = true;
    expect(send(1)).toEqual([false]);
    network.path('a', 'b').isFull = false;
    expect(send(1)).toEqual([true]);
  });

  it.each([
    ['delivers the messages that a node sent before a graceful close', true, [1, 2, 3, 4, 5]],
    ['drops in-flight messages when their sender crashes', false, []],
  ])('%s', (_, isAnnounced, delivered) => {
    const { queue, network, a, b, send } = connect();
    send(5);
    a.isRunning = false;
    network.left(a, isAnnounced);
    runAll(queue);
    expect(b.delivered).toEqual(delivered);
    expect([...b.peers]).toEqual([]);
  });
});

describe('the disk', () => {
  const entry = (index: number, term = 1): Entry => ({ index, term, kind: 'command', data: new Uint8Array([index]) });
  const batch = (...entries: Entry[]) => ({ hardState: null, truncateFrom: null, entries });

  function open(disk: SimDisk, delay = 10, faults: Partial<DiskFaults> = {}) {
    const queue = new EventQueue();
    const clock = new ProcessClock(queue);
    const storage = new SimStorage({ clock, disk, faults: { ...healthyDisk(() => delay), ...faults } });
    return { queue, clock, storage };
  }

  const emptyDisk = (): SimDisk => new SimDisk({ index: 0, term: 0, configuration: noMembers });

  it('acknowledges writes in order, once they are on the disk', () => {
    const disk = emptyDisk();
    const { queue, storage } = open(disk);
    const seen: number[] = [];
    storage.write(batch(entry(1)), () => seen.push(disk.lastIndex));
    storage.write(batch(entry(2), entry(3)), () => seen.push(disk.lastIndex));
    expect(disk.lastIndex).toBe(0);
    runAll(queue);
    expect(seen).toEqual([1, 3]);
  });

  it('is keeping a snapshot until a delayed process has handled the completion', () => {
    const { queue, clock, storage } = open(emptyDisk());
    const snapshot = { index: 1, term: 1, configuration: noMembers, id: 'snapshot', bytes: 2, checksum: 0 };
    storage.stage({ snapshot, offset: 0, data: Uint8Array.of(0) }, () => undefined);
    clock.freeze();
    runAll(queue);
    expect(storage.isKeepingSnapshot).toBe(true);
    clock.thaw();
    runAll(queue);
    expect(storage.isKeepingSnapshot).toBe(false);
  });

  it('persists the chosen number of pending writes in a crash, and acknowledges none of them', () => {
    for (const reached of [0, 1, 2, 3]) {
      const disk = emptyDisk();
      const { queue, storage } = open(disk);
      let acknowledged = 0;
      for (const index of [1, 2, 3]) storage.write(batch(entry(index)), () => acknowledged++);
      storage.crash(() => reached);
      runAll(queue);
      expect([disk.lastIndex, acknowledged]).toEqual([reached, 0]);
    }
  });

  it('can be written only by the process that opened it last', () => {
    const disk = emptyDisk();
    const first = open(disk);
    const second = open(disk);
    const codes: (string | null)[] = [];
    first.storage.write(batch(entry(1)), (error) => codes.push(error?.code ?? null));
    runAll(first.queue);
    second.storage.write(batch(entry(1, 2)), (error) => codes.push(error?.code ?? null));
    runAll(second.queue);
    expect(codes).toEqual(['STORAGE_LOST', null]);
    expect(disk.termAt(1)).toBe(2);
  });

  it('fails on demand, before or after it has written, and then refuses all writes', () => {
    for (const [faults, last] of [
      [{ failingWrites: 1 }, 0],
      [{ failingAfterWrites: 1 }, 1],
    ] as const) {
      const disk = emptyDisk();
      const { queue, storage } = open(disk, 10, faults);
      const codes: (string | null)[] = [];
      for (const index of [1, 2]) storage.write(batch(entry(index)), (error) => codes.push(error?.code ?? null));
      runAll(queue);
      expect(codes).toEqual(['STORAGE_FAILED', 'STORAGE_FAILED']);
      expect(disk.lastIndex).toBe(last);
    }
  });
});

describe('the check whether all quorums overlap', () => {
  const voters = (...names: string[]): Configuration => ({ ...noMembers, voters: names.map(nodeId) });
  const joint = (incoming: readonly string[], outgoing: readonly string[]): Configuration => ({
    ...voters(...incoming),
    outgoing: outgoing.map((name): NodeId => nodeId(name)),
  });

  it('accepts configurations that differ by one voter, and a joint configuration with each of its halves', () => {
    expect(quorumsMeet(voters('a', 'b', 'c'), voters('a', 'b', 'c', 'd'))).toBe(true);
    expect(quorumsMeet(voters('a', 'b', 'c'), joint(['d', 'e', 'f'], ['a', 'b', 'c']))).toBe(true);
    expect(quorumsMeet(joint(['d', 'e', 'f'], ['a', 'b', 'c']), voters('d', 'e', 'f'))).toBe(true);
  });

  it('rejects configurations that differ by several voters', () => {
    expect(quorumsMeet(voters('a', 'b', 'c'), voters('c', 'd', 'e'))).toBe(false);
    expect(quorumsMeet(voters('a', 'b', 'c'), voters('a', 'd', 'e'))).toBe(false);
    expect(quorumsMeet(voters('a', 'b', 'c'), voters('a', 'b', 'c', 'd', 'e', 'f'))).toBe(false);
  });
});

describe('canonical text', () => {
  it('is equal exactly for equal values, in any order of their fields', () => {
    expect(canonicalText({ b: 1, a: [true, null] })).toBe(canonicalText({ a: [true, null], b: 1 }));
    const others = [
      0,
      '0',
      null,
      undefined,
      Number.NaN,
      [],
      {},
      [0],
      ['0'],
      { a: 0 },
      { a: undefined },
      new Uint8Array([0]),
      new Date(0),
    ];
    expect(new Set(others.map(canonicalText)).size).toBe(others.length);
  });
});
