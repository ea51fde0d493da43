/**
 * Heartbeat compression on a link. A heartbeat that repeats the previous one of its group is sent as a number, and the
 * receiver restores the original frame.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encode } from '../../../src/encoding/msgpack.ts';
import type { GroupId, NodeId } from '../../../src/ids.ts';
import { highWaterBytes } from '../../../src/transport/link.ts';
import { HeartbeatCache } from '../../../src/transport/mesh/frame-batcher.ts';
import { encodeFrame, encodeLinkFrame, heartbeatKey } from '../../../src/transport/wire/frame-codec.ts';
import { connect, credentialsOf, type End, entryOf, group, newSigner, until } from './peers.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';
import { cases } from '../../cases.ts';

const [from, to] = ['AAAAAAAAAAAAAAAAAAAAAA.IIIIIIIIIII', 'BBBBBBBBBBBBBBBBBBBBBA.IIIIIIIIIII'] as [NodeId, NodeId];

const groupNumber = (number: number): GroupId => `${number}`.padStart(22, 'G') as GroupId;

interface Beat {
  readonly group: number;
  readonly round: number;
  readonly commit: number;
  readonly isAnswer?: boolean;
}

function frameOf({ group: number, round, commit, isAnswer = false }: Beat): Uint8Array {
  const header = { from, to, term: 1, round };
  return encodeFrame(
    groupNumber(number),
    isAnswer ? { kind: 'HeartbeatResponse', ...header } : { kind: 'Heartbeat', ...header, commit, roundTrip: 1 },
  );
}

/** Connects two ends. `sent` records the size of each frame that `one` sends after the handshake. */
async function linked(
  waitingBytes = (): number => 0,
): Promise<{ readonly one: End; readonly other: End; readonly sent: number[] }> {
  const [alice, bob, secret] = await Promise.all([newSigner(), newSigner(), credentialsOf(7)]);
  const sent: number[] = [];
  const [one, other] = connect(
    { identity: alice, entries: [entryOf(secret, alice)], waitingBytes },
    { identity: bob, entries: [entryOf(secret, bob)] },
    new VirtualClock(),
    [
      (frame) => {
        sent.push(frame.byteLength);
        return frame;
      },
      (frame) => frame,
    ],
  );
  await until(() => [one, other].every(({ told }) => told.includes(`connected ${group}`)), 'the connection');
  sent.length = 0;
  return { one, other, sent };
}

/** Sorts frames by heartbeat key for comparison: within one task, order is preserved only per key. */
function byGroup(frames: readonly Uint8Array[]): readonly Uint8Array[] {
  const keys = [...new Set(frames.map(heartbeatKey))].sort((a, b) => (String(a) < String(b) ? -1 : 1));
  return keys.flatMap((key) => frames.filter((frame) => heartbeatKey(frame) === key));
}

/**
 * Sends the frames in one task and checks that they arrive. Then zeroes the sent and received buffers, because both
 * ends are allowed to reuse them.
 */
async function sendAll({ one, other }: { one: End; other: End }, frames: readonly Uint8Array[]): Promise<void> {
  const before = other.frames.length;
  for (const frame of frames) expect(one.link.send(frame, 'control')).toBe(true);
  await until(() => other.frames.length === before + frames.length, 'the frames');
  const received = other.frames.slice(before);
  expect(byGroup(received)).toEqual(byGroup(frames));
  for (const frame of [...frames, ...received]) frame.fill(0);
}

test('the repeated heartbeats of 100 idle groups compress to under 20 bytes per round', async () => {
  const link = await linked();
  const groups = Array.from({ length: 100 }, (_, number) => number);
  for (let round = 1; round <= 10; round++) {
    await sendAll(
      link,
      groups.map((number) => frameOf({ group: number, round, commit: 5 })),
    );
  }
  expect(link.sent).toHaveLength(10);
  expect(link.sent[0]).toBeGreaterThan(100 * 50);
  expect(Math.max(...link.sent.slice(1))).toBeLessThan(20);
  // After a busy period, groups may send their heartbeats in a different order.
  await sendAll(link, groups.map((number) => frameOf({ group: number, round: 11, commit: 5 })).reverse());
  expect(link.sent.at(-1)).toBeLessThan(20);
});

test('heartbeats are remembered for compression for at most 1024 groups', () => {
  const heartbeats = new HeartbeatCache();
  const noted = Array.from({ length: 1025 }, (_, number) =>
    heartbeats.record(frameOf({ group: number, round: 1, commit: 5 })),
  );
  expect(noted.slice(-2)).toEqual([{ number: 1023, isRepeated: false }, null]);
});

test('any sequence of heartbeats arrives unchanged, even when the lane is intermittently full', async () => {
  let asked = 0;
  const link = await linked(() => (++asked % 7 === 0 ? highWaterBytes.control : 0));
  const beat = fc.record({
    group: fc.nat(3),
    commit: fc.nat(1),
    isAnswer: fc.boolean(),
    /** The rounds since the previous heartbeat. Usually 1; larger steps sometimes overflow a byte. */
    rounds: fc.oneof({ weight: 8, arbitrary: fc.constant(1) }, fc.constantFrom(0, 2, 100)),
  });
  const events = fc.array(fc.array(beat, { minLength: 1, maxLength: 12 }), { minLength: 1, maxLength: 40 });
  const rounds = new Map<string, number>();
  await fc.assert(
    fc.property(events, async (all) => {
      for (const beats of all) {
        const frames = beats.map(({ rounds: more, ...what }) => {
          const key = `${what.group} ${what.isAnswer}`;
          const round = (rounds.get(key) ?? 0) + more;
          rounds.set(key, round);
          return frameOf({ ...what, round });
        });
        await sendAll(link, frames);
      }
    }),
    { numRuns: cases(50) },
  );
});

describe('an invalid compressed heartbeat', () => {
  async function refusalOf(runs: readonly (readonly number[])[]): Promise<unknown> {
    const { one, other } = await linked();
    await sendAll({ one, other }, [frameOf({ group: 1, round: 1, commit: 5 })]);
    one.link.send(encodeLinkFrame({ kind: 'Frames', frames: runs.map((run) => encode(run)) }), 'bulk');
    await until(() => other.refusals.length > 0, 'the refusal');
    expect(other.frames.length).toBeLessThanOrEqual(2);
    return other.refusals[0];
  }

  test.each([
    ['a heartbeat that was never sent', [[1, 1]]],
    ['more heartbeats than were sent', [[0, 2]]],
    [
      'one heartbeat twice in the same message',
      [
        [0, 1],
        [0, 1],
      ],
    ],
    ['a negative number of heartbeats', [[0, -1]]],
  ])('is refused as malformed if it repeats %s', async (_, runs) => {
    expect(await refusalOf(runs)).toMatchObject({ by: 'us', reason: 'malformed' });
  });
});
