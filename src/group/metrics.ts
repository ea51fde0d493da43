/** The types returned by `group.metrics()`, and the counters for a group's network traffic. */
import type { Clock } from '../clock.ts';
import { Histogram, type HistogramReading, type MemberMetrics } from '../member/member-metrics.ts';
import type { Lane } from '../transport/transport.ts';

/** A count of network frames and their total size. */
export interface FrameCounts {
  /** The number of frames. */
  readonly frames: number;
  /** The total size of the frames, in bytes. */
  readonly bytes: number;
}

/** Frame counts per lane: `control` carries small, urgent messages and `bulk` carries large ones. */
export type LaneCounts = Readonly<Record<Lane, FrameCounts>>;

/** The network traffic of one group. */
export interface TrafficMetrics {
  /** Frames sent for this group, per lane. */
  readonly sent: LaneCounts;
  /** Frames received for this group, by lane. */
  readonly received: LaneCounts;
  /** Time spent encoding each frame, in milliseconds. */
  readonly encoding: HistogramReading;
}

/** The result of `group.metrics()`: plain data, collected since this tab's current replica started. */
export interface GroupMetrics extends MemberMetrics {
  /** The group's network traffic. */
  readonly traffic: TrafficMetrics;
}

export interface FrameSize {
  readonly bytes: number;
  readonly lane: Lane;
}

interface Counts extends FrameCounts {
  frames: number;
  bytes: number;
}

type Counting = Readonly<Record<Lane, Counts>>;

const noFrames = (): Counting => ({ control: { frames: 0, bytes: 0 }, bulk: { frames: 0, bytes: 0 } });

/** Counts the frames of one group. The link's own counters cannot be used, because several groups may share a link. */
export class Traffic {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #sent = noFrames();
  readonly #received = noFrames();
  readonly #encoding = new Histogram();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Calls `encode`, records how long it took, and returns the encoded frame. */
  encoded(encode: () => Uint8Array): Uint8Array {
    const startedAt = this.#clock.now();
    const frame = encode();
    this.#encoding.observe(this.#clock.now() - startedAt);
    return frame;
  }

  sent(frame: FrameSize): void {
    count(this.#sent, frame);
  }

  received(frame: FrameSize): void {
    count(this.#received, frame);
  }

  read(): TrafficMetrics {
    return { sent: copied(this.#sent), received: copied(this.#received), encoding: this.#encoding.read() };
  }
}

function count(counts: Counting, { bytes, lane }: FrameSize): void {
  counts[lane].frames++;
  counts[lane].bytes += bytes;
}

const copied = ({ control, bulk }: LaneCounts): LaneCounts => ({ control: { ...control }, bulk: { ...bulk } });
