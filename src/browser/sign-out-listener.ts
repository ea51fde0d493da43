/**
 * Lets `signOut` in any tab reach a host. The host listens on a BroadcastChannel, and holds a lock so that the caller
 * knows whose answers to wait for. A page in the back-forward cache can do neither, and reads `localStorage` instead.
 */
import type { Host } from '../host/host.ts';
import {
  cancelSignOut,
  type Loss,
  lossesInMemory,
  renewDeleted,
  requireRenewal,
  resignVotes,
  stopGroups,
  stopHost,
} from '../host/signing-out.ts';
import { StoredCopy } from '../host/stored-copy.ts';
import { unwitnessedLosses } from '../host/stored-loss.ts';
import type { Database } from '../storage/database.ts';
import { MemoryDatabase } from '../storage/memory.ts';
import { withLock } from '../with-lock.ts';
import { ownerLosses } from './owner-losses.ts';
import { recentSignOuts, signOutName, type SignOutRequest } from './recent-sign-outs.ts';

/** Starts the name of the lock of a listener that understands `isEverything`. */
export const forgettingListener = 'flotilla.sign-out.v2.';
/** Starts that of a listener whose host also uses the keys of single groups. 1.0.0-rc.2 accepts this name too. */
export const currentListener = 'flotilla.sign-out.v2.keys.';

export interface SignOutAnswer {
  readonly kind: 'answer';
  /** The id of the request. */
  readonly id: string;
  /** The name of the listener's lock. */
  readonly from: string;
  readonly losses: readonly Loss[];
  /** The error of the tab's database, if any. */
  readonly failure?: string;
}

/** Returns whether the locks show one host in this origin. A tab without a listener still locks its open groups. */
export async function isOnlyHost(locks: LockManager | null): Promise<boolean> {
  const held = (await locks?.query())?.held?.filter(({ name }) => name?.startsWith('flotilla')) ?? [];
  const listeners = held.filter(({ name }) => name?.startsWith(signOutName));
  return listeners.length === 1 && held.every(({ clientId }) => clientId === listeners[0]?.clientId);
}

export class SignOutListener {
  readonly #host: Host;
  readonly #locks: LockManager | null;
  /** The host's custom database, which no other tab can open. */
  readonly #custom: Database | null;
  readonly #name = currentListener + crypto.randomUUID();
  #answering = Promise.resolve();
  #stopListening: () => void = () => undefined;
  /** The ids of the sign-outs that had happened when the page was suspended. */
  #known: readonly string[] = [];

  constructor(host: Host, locks: LockManager | null, custom: Database | null) {
    this.#host = host;
    this.#locks = locks;
    this.#custom = custom;
    this.#listen();
  }

  #listen(): void {
    const channel = new BroadcastChannel(signOutName);
    channel.onmessage = ({ data }: MessageEvent<SignOutRequest | SignOutAnswer>) => {
      if (data.kind === 'cancel') void this.#answering.then(() => cancelSignOut(this.#host, data.target));
      if (data.kind !== 'check' && data.kind !== 'stop') return;
      // If the page is suspended meanwhile, the release of its lock is the answer.
      this.#answering = this.#answering.then(() => this.#answer(channel, data)).catch(() => undefined);
    };
    const closed = new Promise<void>((resolve) => {
      this.#stopListening = () => {
        channel.close();
        resolve();
      };
    });
    if (this.#locks) withLock(this.#locks, this.#name, {}, () => closed).catch(() => undefined);
  }

  async #answer(channel: BroadcastChannel, request: SignOutRequest): Promise<void> {
    const outcome = await this.#perform(request).then(
      (losses) => ({ losses }),
      (error: unknown) => ({ losses: [], failure: String(error) }),
    );
    channel.postMessage({ kind: 'answer', id: request.id, from: this.#name, ...outcome } satisfies SignOutAnswer);
  }

  async #perform({ kind, target, discard, resigns }: SignOutRequest): Promise<Loss[]> {
    // A repeated request can follow the one that has closed the host.
    if (this.#host.isClosed) return [];
    const { database } = this.#host.internals().groups.platform;
    if (this.#custom !== null && kind === 'check') await requireRenewal(target, this.#custom);
    const inMemory = lossesInMemory(this.#host, target);
    if (resigns === true) {
      inMemory.push(...resignVotes(this.#host, target), ...(await unwitnessedLosses(this.#host, target)));
    }
    const losesKey = target.isEverything === true && this.#custom === null;
    if (kind === 'stop' && losesKey) stopHost(this.#host, target);
    else if (kind === 'stop') await stopGroups(this.#host, target);
    // The caller reads the other databases itself.
    else if ((target.isEverything ?? target.renewsKeys) && (database instanceof MemoryDatabase || this.#custom)) {
      inMemory.push(...(await ownerLosses([database], target)));
    }
    const copies = this.#custom === null ? [] : await StoredCopy.find(this.#custom, target);
    const stored = await Promise.all(copies.map((copy) => (kind === 'stop' ? copy.delete(discard) : copy.loss())));
    if (kind === 'stop' && this.#custom !== null) await renewDeleted(target, this.#custom);
    // A stop has rejected the commands in memory.
    return [...(kind === 'stop' ? [] : inMemory), ...stored.filter((loss) => loss !== null)];
  }

  pause(): void {
    this.#known = recentSignOuts().map(({ id }) => id);
    this.#stopListening();
  }

  /** Applies the sign-outs that the page has missed. Call it before the host resumes, which would rejoin its groups. */
  resume(): void {
    this.#listen();
    for (const request of recentSignOuts()) {
      if (!this.#known.includes(request.id)) this.#perform(request).catch(() => undefined);
    }
  }

  /** Answers first, because a sign-out that stops the last group closes the host. */
  close(): void {
    void this.#answering.then(this.#stopListening);
  }
}
