/**
 * Answers the `StateRequest` of a log-only member (K25): waits until the state includes the requested entry, and sends
 * it in chunks without waiting for acknowledgements. Nothing is stored.
 */
import type { Index, NodeId } from '../../core/types.ts';
import type { StateRequest } from '../../transport/messages.ts';
import type { PeerDeps } from '../peer-reports.ts';
import { affordableBytes, partBytes } from './snapshot-options.ts';
import type { ImageCallback, LocalImages, StateImage } from './state-image.ts';

export interface StateSupplyInit extends PeerDeps {
  /** Null if this member supplies no state: it has none, or its newcomers receive the log. */
  readonly local: Pick<LocalImages, 'hasReached' | 'serialize'> | null;
  /** The number of ticks after which a requester has stopped waiting. */
  readonly timeoutTicks: number;
}

interface Supply {
  readonly request: StateRequest;
  readonly link: object | null;
  readonly requestedAt: number;
  state: 'behind' | 'serializing' | StateImage;
  /** The bytes that the transport has accepted. */
  offset: number;
}

export class StateSupply {
  readonly #init: StateSupplyInit;
  readonly #supplies = new Map<NodeId, Supply>();
  /** The index of the last state that was sent whole. */
  #suppliedIndex: Index = 0;

  constructor(init: StateSupplyInit) {
    this.#init = init;
  }

  get isBusy(): boolean {
    return this.#supplies.size > 0;
  }

  receive(request: StateRequest): void {
    const { raft, peers, local } = this.#init;
    const { from } = request;
    if (local === null || !peers.isAlwaysOn(from)) this.#refuse(from);
    else
      this.#supplies.set(from, {
        request,
        link: peers.linkTo(from),
        requestedAt: raft.ticks,
        state: 'behind',
        offset: 0,
      });
  }

  advance(): void {
    const { raft, peers, local, timeoutTicks } = this.#init;
    for (const [to, supply] of this.#supplies) {
      if (peers.linkTo(to) !== supply.link || raft.ticks - supply.requestedAt > timeoutTicks) {
        this.#supplies.delete(to);
        continue;
      }
      if (supply.state === 'behind' && local?.hasReached(supply.request.index) === true) {
        supply.state = 'serializing';
        local.serialize(supply.request.maxBytes, (image) => {
          if (image !== null) supply.state = image;
          else if (this.#supplies.get(to) === supply) this.#refuse(to);
        });
      }
      if (typeof supply.state === 'object') this.#send(to, supply, supply.state);
    }
  }

  /**
   * Sends a small state to the server of a page that leaves (K27). The server compares it with the receipt in its log.
   * @param lastWritten the last command of this browser
   */
  leave(lastWritten: Index): void {
    const { raft, peers, local } = this.#init;
    const to = raft.upstream;
    if (to === null || !peers.isAlwaysOn(to) || peers.lacksReceipts(to) || lastWritten <= this.#suppliedIndex) return;
    const send: ImageCallback = (image) => image && this.#send(to, { offset: 0 }, image);
    local?.serialize(affordableBytes(0), send, (done) => done(true));
  }

  /** Sends chunks until the transport refuses one. */
  #send(to: NodeId, supply: Pick<Supply, 'offset'>, { snapshot, data: whole }: StateImage): void {
    const { id: from, transport } = this.#init;
    for (; supply.offset < snapshot.bytes; supply.offset += partBytes) {
      const { offset } = supply;
      const data = whole.slice(offset, offset + partBytes);
      if (!transport.send(to, { kind: 'SnapshotCopy', from, to, snapshot, offset, data, isUnstored: true }, 'bulk'))
        return;
    }
    this.#suppliedIndex = snapshot.index;
    this.#supplies.delete(to);
  }

  #refuse(to: NodeId): void {
    const { id: from, transport } = this.#init;
    this.#supplies.delete(to);
    transport.send(to, { kind: 'StateRefused', from, to }, 'control');
  }
}
