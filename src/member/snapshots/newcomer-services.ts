/** Connects the components through which newcomers receive the state instead of the log (K16, K24 to K26). */
import type { SnapshotCopy, StateRefused, StateRequest } from '../../transport/messages.ts';
import type { MemberOptions } from '../member-options.ts';
import { Newcomers, type NewcomersInit } from './newcomers.ts';
import { QuietUpload, type QuietUploadInit } from './quiet-upload.ts';
import { LocalImages, type LocalImagesInit } from './state-image.ts';
import { OwnState, PeerState, type StateDownloadsInit } from './state-sources.ts';
import { StateSupply } from './state-supply.ts';
import type { Receipts } from '../receipts/receipts.ts';

export interface NewcomerServicesInit
  extends
    LocalImagesInit,
    Pick<StateDownloadsInit, 'id' | 'peers' | 'transport' | 'sources'>,
    Pick<NewcomersInit, 'isStoredSound' | 'wake'>,
    Pick<QuietUploadInit, 'applier' | 'snapshots'> {
  readonly receipts: Receipts;
  readonly settings: MemberOptions;
  readonly electionTicks: number;
  /** Whether the state is in the application's database, which streams it only into stored snapshots. */
  readonly isPersistent: boolean;
}

/** The election timeouts for which a newcomer waits for a snapshot that is still arriving. */
const patienceTimeouts = 10;

export class NewcomerServices {
  /** Null if this member's newcomers receive the log. */
  readonly newcomers: Newcomers | null;
  readonly #supply: StateSupply;
  readonly #receipts: Receipts;
  readonly #peerState: PeerState | null;
  readonly #upload: QuietUpload | null;

  constructor(init: NewcomerServicesInit) {
    const { id, peers, settings, electionTicks, isPersistent } = init;
    const { newcomersSkipLog = false, maxLogBytes, maxImageBytes = maxLogBytes, uploadLimits, tickMs } = settings;
    const timeoutTicks = patienceTimeouts * electionTicks;
    const local = new LocalImages(init);
    const isLogOnly = peers.isAlwaysOn(id);
    const canSerialize = newcomersSkipLog && !isLogOnly && !isPersistent;
    const peerState = isLogOnly ? new PeerState({ ...init, silenceTicks: electionTicks, timeoutTicks }) : null;
    const source = canSerialize ? new OwnState(local) : peerState;
    this.#peerState = peerState;
    this.#receipts = init.receipts;
    this.#supply = new StateSupply({ ...init, local: canSerialize ? local : null, timeoutTicks });
    this.newcomers = newcomersSkipLog
      ? new Newcomers({ ...init, source, local, maxBytes: maxImageBytes, timeoutTicks })
      : null;
    this.#upload =
      peerState === null || uploadLimits === undefined
        ? null
        : new QuietUpload({
            ...init,
            source: peerState,
            options: settings.snapshots,
            limits: uploadLimits,
            tickMs,
          });
  }

  /** Whether a component needs every tick. */
  get isBusy(): boolean {
    return this.#supply.isBusy || this.#peerState?.isBusy === true || this.newcomers?.isBusy === true;
  }

  receive(message: StateRequest | StateRefused | SnapshotCopy): void {
    if (message.kind === 'StateRequest') this.#supply.receive(message);
    else if (message.kind === 'SnapshotCopy' && this.#peerState?.isBusy === false) this.#upload?.receiveOffer(message);
    else this.#peerState?.receive(message);
  }

  leave(): void {
    this.#supply.leave(this.#receipts.check.lastWritten);
  }

  tick(): void {
    this.#upload?.tick();
    this.advance();
  }

  /** Does the work that an event has made possible. */
  advance(): void {
    this.#supply.advance();
    this.#peerState?.advance();
    this.newcomers?.advance();
  }
}
