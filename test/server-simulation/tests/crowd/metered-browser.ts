/** A simulated browser that counts its messages, synced writes and WebRTC connections, for `SimulatedCrowd`. */
import type { HostIdentity } from '../../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../../src/ids.ts';
import type { GroupChange, GroupRecord } from '../../../../src/storage/database.ts';
import { MemoryDatabase, type MemoryStores } from '../../../../src/storage/memory.ts';
import type { RecordTables } from '../../../../src/storage/record-tables.ts';
import type { WriteOptions } from '../../../../src/storage/storage.ts';
import type { Connect, ConnectionListener } from '../../../../src/transport/network/connection.ts';
import { confirmedBytes, isCloseMessage, Reassembler } from '../../../../src/transport/wire/fragments.ts';
import { decodeFrame, decodeLinkFrame, isLinkFrame } from '../../../../src/transport/wire/frame-codec.ts';
import { Browser, type ReachableServer } from '../../browser.ts';
import type { SimProcess } from '../../../../toolkit/world/scheduler.ts';
import { SimWebRtc } from '../../world/webrtc.ts';
import { type Counts, noCounts, noVolume, type Volume } from './counts.ts';

/** The first byte of a range of repeated heartbeats in a batch. See `FrameBatcher`. */
const rangeHeader = 0x92;

function count(volume: Volume, message: string | Uint8Array | ArrayBuffer): void {
  volume.messages++;
  volume.bytes += Buffer.byteLength(message);
}

export class MeteredBrowser extends Browser {
  readonly counts: Counts;
  readonly #webRtc: MeteredWebRtc;

  constructor(identity: HostIdentity, server: ReachableServer, webRtc: SimWebRtc) {
    const counts = noCounts();
    const metered = new MeteredWebRtc(webRtc, counts);
    super('', identity, meteredServer(server, counts), metered, true);
    this.counts = counts;
    this.#webRtc = metered;
  }

  get openConnections(): number {
    return this.#webRtc.open.size;
  }

  protected override openDatabase(): MemoryDatabase {
    return new MeteredDatabase(this.identity, this.stores, this.counts);
  }
}

function meteredServer(server: ReachableServer, counts: Counts): ReachableServer {
  return {
    fetch: (tab, request, signal) => server.fetch(tab, request, signal),
    dial(tab, handshake) {
      const socket = server.dial(tab, handshake);
      const send = socket.send.bind(socket);
      socket.send = (message) => {
        if (socket.readyState === socket.OPEN) count(counts.socketSent, message);
        send(message);
      };
      socket.on('message', (message: Uint8Array) => count(counts.socketReceived, message));
      return socket;
    },
  };
}

/** One browser's view of the WebRTC that all browsers share. */
class MeteredWebRtc extends SimWebRtc {
  /** The listeners of the open connections. */
  readonly open: Set<ConnectionListener> = new Set();
  readonly #shared: SimWebRtc;
  readonly #counts: Counts;

  constructor(shared: SimWebRtc, counts: Counts) {
    super(shared.network);
    this.#shared = shared;
    this.#counts = counts;
  }

  override connectIn(tab: SimProcess): Connect {
    const connect = this.#shared.connectIn(tab);
    tab.atExit(() => this.open.clear());
    return (initiator, configuration, listener) => {
      const connection = connect(initiator, configuration, this.#metered(listener));
      const destroy = connection.destroy.bind(connection);
      connection.destroy = () => {
        this.open.delete(listener);
        destroy();
      };
      return connection;
    };
  }

  #metered(listener: ConnectionListener): ConnectionListener {
    const counts = this.#counts;
    return {
      ...listener,
      opened: ({ control }) => {
        this.open.add(listener);
        counts.connectionsOpened++;
        const reassembler = new Reassembler();
        // A simulated connection has one channel for both lanes.
        const send = (message: Uint8Array<ArrayBuffer>): void => {
          this.#countSent(message, reassembler);
          control.send(message);
        };
        const link = listener.opened({ control: { send }, bulk: { send } });
        return {
          ended: (end) => link.ended(end),
          handleMessage(message) {
            if (message instanceof ArrayBuffer) count(counts.received, message);
            link.handleMessage(message);
          },
        };
      },
    };
  }

  #countSent(message: Uint8Array, reassembler: Reassembler): void {
    count(this.#counts.sent, message);
    if (isCloseMessage(message)) this.#countKind('Close', message);
    else if (confirmedBytes(message) !== null) this.#countKind('FlowControl', message);
    else {
      const frame = reassembler.take(message);
      if (frame !== null) this.#countFrame(frame);
    }
  }

  #countFrame(frame: Uint8Array): void {
    if (frame[0] === rangeHeader) {
      this.#countKind('RepeatedHeartbeats', frame);
      return;
    }
    const message = isLinkFrame(frame) ? decodeLinkFrame(frame) : decodeFrame(frame).message;
    if (message?.kind === 'Frames') for (const batched of message.frames) this.#countFrame(batched);
    else this.#countKind(message?.kind ?? 'Unknown', frame);
  }

  #countKind(kind: string, bytes: Uint8Array): void {
    count((this.#counts.sentByKind[kind] ??= noVolume()), bytes);
  }
}

/** Counts the calls for which `IndexedDbDatabase` commits a transaction. */
class MeteredDatabase extends MemoryDatabase {
  readonly #counts: Counts;

  constructor(identity: HostIdentity, stores: MemoryStores, counts: Counts) {
    super(identity, stores);
    this.#counts = counts;
  }

  #counted<Result>(write: Result, options?: WriteOptions): Result {
    if (options?.isRelaxed === true) this.#counts.relaxedWrites++;
    else this.#counts.syncedWrites++;
    return write;
  }

  override addGroup(record: GroupRecord): Promise<void> {
    return this.#counted(super.addGroup(record));
  }

  override updateGroup(group: GroupId, change: GroupChange, options?: WriteOptions): Promise<void> {
    return this.#counted(super.updateGroup(group, change), options);
  }

  override removeGroup(group: GroupId): Promise<void> {
    return this.#counted(super.removeGroup(group));
  }

  override records(store: GroupId): RecordTables {
    const records = super.records(store);
    const claim = records.claim.bind(records);
    const commit = records.commit.bind(records);
    records.claim = (fence) => this.#counted(claim(fence));
    records.commit = (changes, options) => this.#counted(commit(changes, options), options);
    return records;
  }
}
