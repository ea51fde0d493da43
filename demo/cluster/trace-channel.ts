/**
 * The channel over which the members in one browser report to the pages that draw them. It is separate from the
 * group's links, so a page still sees a member whose links it has cut.
 */
import type { NodeId } from 'flotilla';
import type { EventRecord } from '../../toolkit/trace/records.ts';

/** A request to drop all messages between two members or, without `other`, between one member and all others. */
export interface Cut {
  readonly one: NodeId;
  readonly other: NodeId | null;
  /** Zero ends the cut. */
  readonly ms: number;
}

export interface MemberName {
  readonly name: string;
  /** When the member took this name, in milliseconds since 1970. Of two with one name, the later gets a number. */
  readonly namedAt: number;
}

/** What a member knows beyond its trace. */
export interface MemberFacts extends MemberName {
  readonly isHidden: boolean;
  /** Whether all of its links were cut on request, rather than one by one. */
  readonly isIsolated: boolean;
  readonly cutFrom: readonly NodeId[];
  /** The transport of each open link, as `LinkPath.kind`. */
  readonly links: readonly (readonly [peer: NodeId, kind: string])[];
}

export interface TraceReport {
  readonly kind: 'report';
  readonly member: NodeId;
  /** The Web Lock that the member holds while it runs. It is released even if the member's page crashes. */
  readonly lock: string;
  readonly records: readonly EventRecord[];
  readonly facts: MemberFacts;
}

export type TraceMessage =
  | TraceReport
  /** Asks every member to begin again with its whole state. */
  | { readonly kind: 'hello' }
  | ({ readonly kind: 'cut' } & Cut);

export class TraceChannel {
  readonly #channel: BroadcastChannel;
  #isOpen = true;

  constructor(group: string, receive: (message: TraceMessage) => void) {
    this.#channel = new BroadcastChannel(`flotilla demo trace ${group}`);
    this.#channel.addEventListener('message', ({ data }: MessageEvent<TraceMessage>) => receive(data));
  }

  send(message: TraceMessage): void {
    if (this.#isOpen) this.#channel.postMessage(message);
  }

  close(): void {
    this.#isOpen = false;
    this.#channel.close();
  }
}
