/**
 * Carries one group's messages over a link whose two ends have agreed on compression. The frame of each snapshot chunk
 * is compressed by itself, so that a transfer can resume at any chunk and with any sender. Compression is asynchronous,
 * so in both directions the later messages of the bulk lane wait, which preserves their order. Control messages do not.
 */
import { gunzip, gzip, readAll } from '../../encoding/gzip.ts';
import type { FrameSize } from '../../group/metrics.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AdmittedLink, LinkChannel } from '../../host/group-links.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import { highWaterBytes, type Lane, type LinkProgress } from '../../transport/link.ts';
import type { GroupMessage } from '../../transport/messages.ts';

/** The limit of a frame before compression and after decompression. A chunk has 60 KiB, and names the members. */
const maxFrameBytes = 256 * 1024;
/** The limit of the received frames that wait for a decompression. Flow control keeps a correct peer far below it. */
const maxHeldBytes = 8 * 1024 * 1024;
/** The interval at which a full link is tried again. Links do not report when they have capacity. */
const retryMs = 20;

interface Outgoing {
  readonly originalBytes: number;
  /** The frame to send; null while it is being compressed. */
  frame: Uint8Array | null;
}

function isSnapshotChunk({ kind }: GroupMessage): boolean {
  return kind === 'InstallSnapshot' || kind === 'CommittedSnapshot' || kind === 'SnapshotCopy';
}

export class CompressedChannel implements LinkChannel {
  readonly #context: FeatureContext;
  readonly #replica: GroupReplica;
  readonly #peer: AdmittedLink;
  readonly #outgoing: Outgoing[] = [];
  #outgoingBytes = 0;
  #stopRetrying: (() => void) | null = null;
  /** The bytes that compression has saved so far. */
  #savedBytes = 0;
  /** What it has saved in each frame that the link may still be delivering, with the link's `sentBytes` after it. */
  #undelivered: { readonly savedBytes: number; readonly end: number }[] = [];
  readonly #held: { readonly message: GroupMessage; readonly bytes: number }[] = [];
  #heldBytes = 0;
  #isExpanding = false;
  #isClosed = false;

  constructor(context: FeatureContext, peer: AdmittedLink) {
    this.#context = context;
    this.#replica = context.replicas.networked;
    this.#peer = peer;
  }

  send(frame: Uint8Array, lane: Lane, message: GroupMessage): boolean {
    const { byteLength: originalBytes } = frame;
    const compresses = isSnapshotChunk(message) && originalBytes <= maxFrameBytes && !this.#isClosed;
    if (lane !== 'bulk' || (!compresses && this.#outgoing.length === 0)) return this.#sendNow(frame, lane);
    if (this.#peer.link.bufferedBytes(lane) + this.#outgoingBytes >= highWaterBytes.bulk) return false;
    const outgoing = { originalBytes, frame: compresses ? null : frame };
    this.#outgoing.push(outgoing);
    this.#outgoingBytes += originalBytes;
    if (compresses) void this.#compress(frame, outgoing);
    return true;
  }

  #sendNow(frame: Uint8Array, lane: Lane): boolean {
    const isSent = this.#peer.link.send(frame, lane);
    if (isSent) this.#replica.traffic.sent({ bytes: frame.byteLength, lane });
    return isSent;
  }

  /** Sends the original frame instead if compression fails or saves nothing. */
  async #compress(frame: Uint8Array, outgoing: Outgoing): Promise<void> {
    const { link, admission } = this.#peer;
    const { record, member } = this.#replica;
    const data = await readAll(gzip([frame])).catch(() => frame);
    const route = { from: member.id, to: admission.member };
    const compressed = link.encode(record.group, { kind: 'Compression', ...route, step: 'chunk', data });
    outgoing.frame = compressed.byteLength < frame.byteLength ? compressed : frame;
    this.#flush();
  }

  #flush(): void {
    for (let next = this.#outgoing[0]; next?.frame; next = this.#outgoing[0]) {
      const { frame, originalBytes } = next;
      if (!this.#sendNow(frame, 'bulk')) {
        this.#stopRetrying ??= this.#context.platform.clock.every(retryMs, () => this.#flush());
        return;
      }
      this.#outgoing.shift();
      this.#outgoingBytes -= originalBytes;
      const savedBytes = originalBytes - frame.byteLength;
      const end = this.#peer.link.progress?.()?.sentBytes;
      this.#savedBytes += savedBytes;
      if (end !== undefined) this.#undelivered.push({ savedBytes, end });
    }
    this.#stopRetrying?.();
    this.#stopRetrying = null;
  }

  /**
   * Returns the link's progress as if it had accepted every frame at once and uncompressed. The member compares it with
   * the value after its last message, and would otherwise resend chunks that are only slow.
   */
  progress(): LinkProgress | null {
    const progress = this.#peer.link.progress?.() ?? null;
    if (progress === null) return null;
    const { sentBytes, pendingBytes } = progress;
    this.#undelivered = this.#undelivered.filter(({ end }) => end > sentBytes - pendingBytes);
    const pendingSavings = this.#undelivered.reduce((sum, { savedBytes }) => sum + savedBytes, 0);
    return {
      ...progress,
      sentBytes: sentBytes + this.#outgoingBytes + this.#savedBytes,
      pendingBytes: pendingBytes + this.#outgoingBytes + pendingSavings,
    };
  }

  holdBack(message: GroupMessage, { bytes, lane }: FrameSize): boolean {
    if (!this.#isExpanding || (lane !== 'bulk' && message.kind !== 'Compression')) return false;
    if (this.#isClosed) return true;
    this.#held.push({ message, bytes });
    this.#heldBytes += bytes;
    if (this.#heldBytes > maxHeldBytes) this.#refuse('too many frames arrived while a chunk was being decompressed');
    return true;
  }

  /** Decompresses a chunk and delivers it, with the checks of any other message. Refuses the peer if it is invalid. */
  expand(data: Uint8Array): void {
    if (this.#isClosed) return;
    this.#isExpanding = true;
    this.#chunkIn(data).then(
      (message) => this.#deliver(message),
      (error: unknown) => {
        this.#refuse(`invalid compressed snapshot chunk: ${error instanceof Error ? error.message : String(error)}`);
      },
    );
  }

  async #chunkIn(data: Uint8Array): Promise<GroupMessage> {
    const frame = this.#peer.link.decode(await readAll(gunzip([data], maxFrameBytes)));
    if (frame?.group === this.#replica.record.group && isSnapshotChunk(frame.message)) return frame.message;
    throw new RangeError('it contains another kind of frame');
  }

  /** Delivers a chunk and the messages behind it, up to the next compressed chunk. */
  #deliver(chunk: GroupMessage): void {
    this.#isExpanding = false;
    this.#held.unshift({ message: chunk, bytes: 0 });
    for (let next = this.#nextHeld(); next !== undefined; next = this.#nextHeld()) {
      this.#heldBytes -= next.bytes;
      if (!this.#replica.connections.dispatch(this.#peer.link, next.message))
        this.#refuse(`invalid ${next.message.kind} in or behind a compressed snapshot chunk`);
    }
  }

  #nextHeld(): { readonly message: GroupMessage; readonly bytes: number } | undefined {
    return this.#isExpanding || this.#isClosed ? undefined : this.#held.shift();
  }

  #refuse(detail: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#peer.link.refuse(this.#replica.record.group, 'malformed', detail.slice(0, 200));
  }

  /** Discards the waiting messages. They are lost with the connection, like those in the link's own queue. */
  close(): void {
    this.#isClosed = true;
    this.#outgoing.length = this.#held.length = this.#outgoingBytes = 0;
    this.#flush();
  }
}
