/**
 * Limits on the work that a member can cause for the leader by sending false responses. Read-only members can send such
 * responses too.
 */
import { beforeEach, describe, expect, test } from 'vitest';
import type { Message } from '../../src/core/types.ts';
import { entryBytes } from '../../src/core/types.ts';
import { Cluster, node } from './cluster.ts';

const partBytes = 100;
const maxVainBytes = 3000;
const large = 'x'.repeat(50);

type MessageBody<M extends Message = Message> = M extends Message ? Omit<M, 'from' | 'to' | 'term'> : never;

/** A cluster with the leader `a` and the read-only member `r`. Messages to `r` are counted but not delivered. */
class Scene {
  readonly cluster = new Cluster({
    options: {
      trailingEntries: 0,
      snapshotPartBytes: partBytes,
      snapshotWindowBytes: 500,
      snapshotTimeoutTicks: 30,
      maxInflightBytes: 1000,
      maxMessageBytes: 200,
      maxVainBytes,
    },
  });
  /** The entry and snapshot bytes sent to `r`, and the number of heartbeats sent to the other members. */
  received = { bytes: 0, heartbeats: 0 };

  constructor() {
    this.cluster.campaign('a');
    this.grow(10);
  }

  grow(entries: number): void {
    for (let i = 0; i < entries; i++) this.cluster.propose('a', large);
    this.settle();
  }

  /** Delivers the messages to all members but `r`. */
  settle(): void {
    const { cluster } = this;
    for (const name of cluster.members.keys()) cluster.work(name);
    while (cluster.wire.length > 0) {
      for (const message of cluster.take((one) => one.to === node('r'))) {
        if (message.kind === 'AppendEntries') {
          for (const entry of message.entries) this.received.bytes += entryBytes(entry);
        } else if (message.kind === 'InstallSnapshot') {
          this.received.bytes += message.data.byteLength;
        }
      }
      const rest = cluster.take();
      this.received.heartbeats += rest.filter(({ kind }) => kind === 'Heartbeat').length;
      cluster.deliver(...rest);
    }
  }

  say(body: MessageBody): void {
    const message = { ...body, from: node('r'), to: node('a'), term: 1 } as Message;
    this.cluster.member('a').raft.step(message);
    this.settle();
  }

  tick(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const { raft } of this.cluster.members.values()) raft.tick();
      this.settle();
    }
  }

  get progress() {
    return this.cluster.member('a').status.progress.get(node('r'));
  }

  /** Sends the responses from `r` that make the leader start a snapshot transfer. */
  beginSnapshot(): void {
    for (let i = 0; i < 20 && this.progress?.state !== 'snapshot'; i++) {
      this.tick(1);
      this.say({ kind: 'HeartbeatResponse', round: this.round });
      const index = (this.progress?.next ?? 1) - 1;
      this.say({ kind: 'AppendEntriesResponse', index, conflict: { index: 0, term: 0 } });
    }
  }

  /** The round of the latest heartbeat. The leader ignores responses for later rounds. */
  get round(): number {
    const rounds = this.cluster.trace.flatMap((event) =>
      event.name === 'SendHeartbeat' && event.message.kind === 'Heartbeat' ? [event.message.round] : [],
    );
    return rounds.at(-1) ?? 0;
  }

  answerPart(offset: number): void {
    const { snapshot } = this.cluster.member('a').raft;
    const { pendingSnapshot } = this.progress ?? {};
    if (snapshot === null || pendingSnapshot === undefined || pendingSnapshot === null) return;
    const snapshotId = `of ${pendingSnapshot}`;
    this.say({ kind: 'InstallSnapshotResponse', snapshotIndex: pendingSnapshot, snapshotId, offset });
  }

  /** Makes the leader snapshot its applied state and compact its log. The snapshot id contains the index. */
  compact(): void {
    this.cluster.compact('a', `of ${this.cluster.member('a').status.applied}`);
    this.settle();
  }
}

let scene: Scene;

beforeEach(() => {
  scene = new Scene();
  scene.cluster.change('a', 'reader r');
  scene.settle();
});

describe('a member that reports false snapshot progress', () => {
  beforeEach(() => {
    scene.compact();
    scene.beginSnapshot();
    expect(scene.progress?.state).toBe('snapshot');
  });

  const startIndex = (): number => scene.cluster.member('a').status.startIndex;

  test('K8 cannot block log compaction by alternating between two offsets', () => {
    const before = startIndex();
    for (let i = 0; i < 40; i++) {
      scene.grow(1);
      scene.compact();
      scene.answerPart(partBytes * (1 + (i % 2)));
      scene.tick(1);
    }
    expect(startIndex()).toBeGreaterThan(before + 20);
  });

  test('K8 cannot block log compaction by acknowledging one byte at a time, once the log outgrows the snapshot', () => {
    const bytes = scene.cluster.member('a').raft.snapshot?.bytes ?? 0;
    const before = startIndex();
    let grownBy = 0;
    for (let offset = 1; startIndex() <= before; offset++) {
      scene.grow(5);
      grownBy += 5 * large.length;
      scene.compact();
      scene.answerPart(offset);
      scene.tick(1);
      expect(grownBy).toBeLessThan(2 * bytes + 2000);
    }
  });

  test('R23 can make the leader resend only a bounded number of bytes', () => {
    const bytes = scene.cluster.member('a').raft.snapshot?.bytes ?? 0;
    for (let i = 0; i < 2000; i++) scene.answerPart(partBytes * (1 + (i % 2)));
    expect(scene.received.bytes).toBeGreaterThan(bytes);
    expect(scene.received.bytes).toBeLessThan(bytes + maxVainBytes + 1500);
  });

  test('R23 still receives the snapshot once it reports its true progress', () => {
    for (let i = 0; i < 2000; i++) scene.answerPart(partBytes * (1 + (i % 2)));
    scene.cluster.join('r');
    scene.cluster.tick(100);
    expect(scene.cluster.member('r').commands).toEqual(scene.cluster.member('a').commands);
  });
});

describe('a member that sends false replication responses', () => {
  const logBytes = (): number => scene.cluster.member('a').entries.reduce((sum, entry) => sum + entryBytes(entry), 0);

  test('R23 can make the leader resend only a bounded number of bytes by retracting acknowledgements', () => {
    const { progress } = scene;
    const index = progress?.match ?? 0;
    for (let i = 0; i < 1000; i++) {
      const refused = scene.progress?.next ?? 1;
      scene.say({ kind: 'AppendEntriesResponse', index: refused - 1, conflict: { index: 0, term: 0 } });
      scene.say({ kind: 'AppendEntriesResponse', index, conflict: null });
    }
    expect(scene.received.bytes).toBeGreaterThanOrEqual(maxVainBytes);
    expect(scene.received.bytes).toBeLessThan(2 * logBytes() + maxVainBytes + 1500);
  });

  test('R13 is probed only once when it responds to one heartbeat many times', () => {
    scene.tick(1);
    const { round } = scene;
    scene.say({ kind: 'HeartbeatResponse', round });
    const { bytes } = scene.received;
    for (let i = 0; i < 100; i++) scene.say({ kind: 'HeartbeatResponse', round });
    for (let i = 1; i < 100; i++) scene.say({ kind: 'HeartbeatResponse', round: round + i });
    expect(scene.received.bytes).toBe(bytes);
  });
});

describe('read requests of read-only members', () => {
  test('Q9 trigger at most one heartbeat round per tick, and are all answered', () => {
    const answered = (): number => scene.cluster.trace.filter(({ name }) => name === 'SendReadIndexResponse').length;
    for (let tick = 0; tick < 5; tick++) {
      scene.tick(1);
      const { heartbeats } = scene.received;
      for (let context = 0; context < 50; context++) scene.say({ kind: 'ReadIndex', context: 100 * tick + context });
      expect(scene.received.heartbeats - heartbeats).toBe(2);
    }
    scene.tick(1);
    expect(answered()).toBe(250);
  });

  test('Q9 do not delay the reads of other members', () => {
    for (let context = 0; context < 50; context++) scene.say({ kind: 'ReadIndex', context });
    scene.cluster.read('b');
    scene.settle();
    expect(scene.cluster.member('b').reads).toHaveLength(1);
  });
});
