/**
 * The acceptance suite for `Link` implementations. Each case is a name and a function that throws if the link violates
 * its contract, so any test runner or page can run it.
 */
import { validateFunction } from '../../src/arguments.ts';
import { equalBytes } from '../../src/realms.ts';
import {
  highWaterBytes,
  type Lane,
  lanes,
  type Link,
  type LinkEnd,
  type LinkListener,
  maxFrameBytes,
} from '../../src/transport/link.ts';
import type { AcceptanceCase } from './acceptance.ts';
import { realNow, realPause } from './real-timers.ts';

/** Connects a `Link` implementation to `linkAcceptance`. Each test case gets a fresh harness. */
export interface LinkHarness {
  /** Opens a link and returns both ends. The first end reports to the listener `one`, the second to `other`. */
  open(one: LinkListener, other: LinkListener): Promise<readonly [Link, Link]>;
  /** Releases the harness's resources after a test case. */
  dispose(): Promise<void>;
}

/** Records the events of one end, and lets a case wait for them. */
class Recorder implements LinkListener {
  readonly frames: Record<Lane, Uint8Array[]> = { control: [], bulk: [] };
  readonly ends: LinkEnd[] = [];
  framesAfterClose = 0;
  onFrame: (frame: Uint8Array) => void = () => undefined;

  received(frame: Uint8Array, lane: Lane): void {
    if (this.ends.length > 0) this.framesAfterClose++;
    this.frames[lane].push(frame.slice());
    this.onFrame(frame);
  }

  closed(end: LinkEnd): void {
    this.ends.push(end);
  }
}

interface Scene {
  readonly links: readonly [Link, Link];
  readonly recorders: readonly [Recorder, Recorder];
}

const waitTimeoutMs = 20_000;

/** Waits for one turn of the event loop, so that frames in flight make progress. */
const turn = (): Promise<void> => realPause(0);

async function until(holds: () => boolean, what: string): Promise<void> {
  const start = realNow();
  while (!holds()) {
    if (realNow() - start > waitTimeoutMs) throw new Error(`timed out after ${waitTimeoutMs} ms waiting for ${what}`);
    await turn();
  }
}

function check(holds: boolean, what: string): void {
  if (!holds) throw new Error(what);
}

/** Creates a frame of `length` bytes (at least 4): `number` in the first four, then a pattern derived from it. */
function numbered(number: number, length: number): Uint8Array {
  const frame = new Uint8Array(Math.max(4, length));
  for (let i = 4; i < frame.length; i++) frame[i] = (number * 31 + i * 7) & 0xff;
  new DataView(frame.buffer).setUint32(0, number);
  return frame;
}

const numberOf = (frame: Uint8Array): number => new DataView(frame.buffer, frame.byteOffset).getUint32(0);

function inOrder(frames: readonly Uint8Array[], what: string): void {
  frames.forEach((frame, i) =>
    check(numberOf(frame) === i, `${what}: frame ${numberOf(frame)} arrived at position ${i}`),
  );
}

/** Sends `count` numbered frames, retrying while the lane is full. */
async function sendAll(link: Link, count: number, length: number, lane: Lane): Promise<void> {
  for (let number = 0; number < count; number++) {
    const frame = numbered(number, length);
    await until(() => link.send(frame, lane), `the ${lane} lane to take frame ${number}`);
  }
}

const sizes = [4, 1000, 16_383, 16_384, 16_385, 100_000, 1_000_000, maxFrameBytes];

const cases: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  'carries frames of every size, on both lanes and in both directions': async ({ links, recorders }) => {
    for (const [from, to] of [
      [0, 1],
      [1, 0],
    ] as const) {
      for (const lane of lanes) {
        for (const [number, size] of sizes.entries()) {
          const frame = numbered(number, size);
          await until(() => links[from].send(frame, lane), `the lane to accept ${size} bytes`);
        }
        const { frames } = recorders[to];
        await until(() => frames[lane].length === sizes.length, `${sizes.length} frames on ${lane}`);
        sizes.forEach((size, i) => {
          check(
            equalBytes(frames[lane][i] ?? new Uint8Array(), numbered(i, size)),
            `${size} bytes on ${lane} arrived changed`,
          );
        });
      }
    }
  },

  'carries an empty frame': async ({ links, recorders }) => {
    check(links[0].send(new Uint8Array(), 'control'), 'the empty frame was refused');
    await until(() => recorders[1].frames.control.length === 1, 'the frame');
    check(recorders[1].frames.control[0]?.byteLength === 0, 'the empty frame arrived with content');
  },

  'sends the bytes that a frame has at the time of the call': async ({ links, recorders }) => {
    for (const lane of lanes) {
      const frame = numbered(7, 50_000);
      links[0].send(frame, lane);
      frame.fill(0);
      await until(() => recorders[1].frames[lane].length === 1, 'the frame');
      check(
        equalBytes(recorders[1].frames[lane][0] ?? frame, numbered(7, 50_000)),
        `the frame was modified on ${lane}`,
      );
    }
  },

  'keeps the order of each lane, and loses nothing, with both lanes busy in both directions': async ({
    links,
    recorders,
  }) => {
    await Promise.all([
      sendAll(links[0], 300, 300, 'control'),
      sendAll(links[0], 120, 40_000, 'bulk'),
      sendAll(links[1], 300, 300, 'control'),
      sendAll(links[1], 120, 40_000, 'bulk'),
    ]);
    for (const { frames } of recorders) {
      await until(() => frames.control.length === 300 && frames.bulk.length === 120, 'all frames');
      for (const lane of lanes) inOrder(frames[lane], lane);
    }
  },

  'refuses a frame that is too large, and stays usable': async ({ links, recorders }) => {
    for (const lane of lanes)
      check(!links[0].send(new Uint8Array(maxFrameBytes + 1), lane), `${lane} accepted an oversized frame`);
    check(links[0].send(numbered(0, 10), 'control'), 'the frame after the oversized one was refused');
    await until(() => recorders[1].frames.control.length === 1, 'the frame after the oversized one');
  },

  'refuses bulk frames when the lane is full, delivers all accepted ones, and still takes control frames': async ({
    links,
    recorders,
  }) => {
    const length = 64 * 1024;
    let taken = 0;
    while (taken < 1000 && links[0].send(numbered(taken, length), 'bulk')) taken++;
    check(taken < 1000, 'the bulk lane took 64 MB at once');
    check(
      links[0].bufferedBytes('bulk') <= highWaterBytes.bulk + 2 * length,
      'more bytes wait than the high-water mark allows',
    );
    check(links[0].send(numbered(0, 100), 'control'), 'control is refused because bulk is full');
    await until(() => recorders[1].frames.control.length === 1, 'the control frame');
    await until(() => recorders[1].frames.bulk.length === taken, 'all accepted frames');
    inOrder(recorders[1].frames.bulk, 'bulk');
    await until(() => links[0].send(numbered(taken, length), 'bulk'), 'the lane to accept frames again');
  },

  'refuses control frames when the other end does not read them, and delivers all accepted ones': async ({
    links,
    recorders,
  }) => {
    // The other end cannot receive before this turn of the event loop is over.
    const length = 64 * 1024;
    let taken = 0;
    while (taken < 1000 && links[0].send(numbered(taken, length), 'control')) taken++;
    check(taken < 1000, 'the control lane took 64 MB at once');
    check(
      links[0].bufferedBytes('control') <= highWaterBytes.control + 2 * length,
      'more bytes wait than the high-water mark allows',
    );
    await until(() => recorders[1].frames.control.length === taken, 'all accepted frames');
    inOrder(recorders[1].frames.control, 'control');
    await until(() => links[0].send(numbered(taken, length), 'control'), 'the lane to accept frames again');
  },

  'reports a close once at each end, and then refuses all frames': async ({ links, recorders }) => {
    links[0].close();
    links[0].close();
    await until(() => recorders.every(({ ends }) => ends.length > 0), 'the close to be reported at both ends');
    check(
      recorders[0].ends[0]?.reason === 'closed',
      `the reason at this end is ${String(recorders[0].ends[0]?.reason)}`,
    );
    check(
      recorders[1].ends[0]?.reason === 'closed-by-peer',
      `the reason at the other end is ${String(recorders[1].ends[0]?.reason)}`,
    );
    for (const link of links) {
      check(link.state === 'closed', 'an end is still open after the close');
      for (const lane of lanes) check(!link.send(numbered(0, 10), lane), 'a closed end accepted a frame');
      link.close();
    }
    for (let i = 0; i < 20; i++) await turn();
    check(
      recorders.every(({ ends }) => ends.length === 1),
      'the close was reported twice',
    );
  },

  'reports the given reason at the end that closes': async ({ links, recorders }) => {
    links[1].close({ reason: 'refused', detail: 'for a test' });
    await until(() => recorders[1].ends.length > 0, 'the end');
    check(recorders[1].ends[0]?.detail === 'for a test', 'the reason is not the given one');
  },

  'loses only the last frames when it closes in the middle of a stream': async ({ links, recorders }) => {
    const sender = links[0];
    const receiver = recorders[1];
    let sent = 0;
    receiver.onFrame = () => {
      if (receiver.frames.bulk.length === 5) sender.close();
    };
    while (sender.state === 'open') {
      if (sender.send(numbered(sent, 50_000), 'bulk')) sent++;
      else await turn();
    }
    await until(() => receiver.ends.length === 1, 'the close to be reported to the receiver');
    inOrder(receiver.frames.bulk, 'bulk');
    check(receiver.frames.bulk.length >= 5, 'frames that had arrived are missing');
    check(receiver.framesAfterClose === 0, 'a frame arrived after the close');
  },

  'may be closed by the listener while it receives a frame': async ({ links, recorders }) => {
    recorders[1].onFrame = () => links[1].close();
    for (let i = 0; i < 5; i++) links[0].send(numbered(i, 1000), 'control');
    await until(() => recorders.every(({ ends }) => ends.length === 1), 'the close to be reported at both ends');
    check(recorders[1].frames.control.length === 1, 'frames were reported after the close');
  },

  'counts sent, received and refused frames': async ({ links, recorders }) => {
    for (let i = 0; i < 3; i++) links[0].send(numbered(i, 1000), 'control');
    links[0].send(new Uint8Array(maxFrameBytes + 1), 'control');
    await until(() => recorders[1].frames.control.length === 3, 'the frames');
    const sent = links[0].statistics();
    const received = links[1].statistics();
    check(sent.framesSent === 3 && sent.bytesSent === 3000 && sent.framesRefused === 1, JSON.stringify(sent));
    check(received.framesReceived === 3 && received.bytesReceived === 3000, JSON.stringify(received));
  },

  'reports the same binding and the same kind of path at both ends': async ({ links }) => {
    const [one, other] = links;
    check(one.binding.local === other.binding.remote, 'the binding of the first end is not what the second one sees');
    check(one.binding.remote === other.binding.local, 'the binding of the second end is not what the first one sees');
    const here = await one.path();
    const there = await other.path();
    check(here.kind === there.kind, `one path is ${here.kind}, the other ${there.kind}`);
  },
};

/**
 * Returns the acceptance test cases for a `Link` implementation.
 * @param fresh creates a new harness for each case
 */
export function linkAcceptance(fresh: () => Promise<LinkHarness>): readonly AcceptanceCase[] {
  validateFunction(fresh, 'fresh');
  return Object.entries(cases).map(([name, play]) => ({
    name,
    run: async () => {
      const harness = await fresh();
      try {
        const recorders = [new Recorder(), new Recorder()] as const;
        const links = await harness.open(...recorders);
        await play({ links, recorders });
      } finally {
        await harness.dispose();
      }
    },
  }));
}
