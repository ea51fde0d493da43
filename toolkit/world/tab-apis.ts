/** Web Locks and BroadcastChannels, as the tabs of one simulated browser share them. */
import { pause } from '../../src/clock.ts';

/** What locks and channels need from the process of a tab. */
export interface TabProcess {
  /** Schedules an event of the tab. It waits while the tab is frozen, and never runs within this call. */
  after(milliseconds: number, action: () => void): void;
  /** Registers what the browser releases when the tab closes or crashes. */
  atExit(cleanup: () => void): void;
}

interface LockRequest {
  readonly name: string;
  readonly mode: LockMode;
  readonly tab: TabProcess;
  readonly grant: () => void;
  readonly reject: (reason: unknown) => void;
}

type LockCallback = (lock: Lock | null) => unknown;

/** From a tab to the browser's main process and back. */
const roundTripMs = 0.5;

const infoOf = ({ name, mode }: LockRequest): LockInfo => ({ name, mode });

export class SimLocks {
  #held: LockRequest[] = [];
  #waiting: LockRequest[] = [];

  /** How many locks are held. */
  get held(): number {
    return this.#held.length;
  }

  /** `navigator.locks` of a tab. Its locks are released when it exits. */
  of(tab: TabProcess): LockManager {
    tab.atExit(() => this.#drop((request) => request.tab === tab));
    const request = (name: string, ...rest: [LockCallback] | [LockOptions, LockCallback]): Promise<unknown> =>
      rest.length === 1 ? this.#request(tab, name, {}, rest[0]) : this.#request(tab, name, ...rest);
    const query = async (): Promise<LockManagerSnapshot> => {
      await pause(tab, roundTripMs);
      return { held: this.#held.map(infoOf), pending: this.#waiting.map(infoOf) };
    };
    return { request, query } as LockManager;
  }

  #request(tab: TabProcess, name: string, options: LockOptions, callback: LockCallback): Promise<unknown> {
    const { mode = 'exclusive', ifAvailable = false, steal = false, signal } = options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const release = (): void => this.#drop((other) => other === request);
      const abort = (): void => {
        release();
        request.reject(signal?.reason);
      };
      const use = (): void => {
        signal?.removeEventListener('abort', abort);
        if (signal?.aborted === true) return;
        Promise.resolve({ name, mode }).then(callback).finally(release).then(resolve, reject);
      };
      const request: LockRequest = { name, mode, tab, reject, grant: () => tab.after(roundTripMs, use) };
      signal?.addEventListener('abort', abort);
      if (steal) this.#steal(request);
      else if (ifAvailable && !this.#isGrantable(request, this.#waiting)) {
        tab.after(roundTripMs, () => resolve(callback(null)));
      } else this.#waiting.push(request);
      this.#grantWaiting();
    });
  }

  #steal(request: LockRequest): void {
    for (const { name, tab, reject } of this.#held) {
      if (name === request.name) tab.after(roundTripMs, () => reject(new DOMException('stolen', 'AbortError')));
    }
    this.#held = this.#held.filter(({ name }) => name !== request.name);
    this.#waiting.unshift(request);
  }

  #isGrantable({ name, mode }: LockRequest, before: readonly LockRequest[]): boolean {
    const conflicts = (held: LockRequest): boolean =>
      held.name === name && (mode === 'exclusive' || held.mode === 'exclusive');
    return !this.#held.some(conflicts) && !before.some((other) => other.name === name);
  }

  #drop(matches: (request: LockRequest) => boolean): void {
    this.#held = this.#held.filter((request) => !matches(request));
    this.#waiting = this.#waiting.filter((request) => !matches(request));
    this.#grantWaiting();
  }

  #grantWaiting(): void {
    const still: LockRequest[] = [];
    for (const request of this.#waiting) {
      const isGranted = this.#isGrantable(request, still);
      (isGranted ? this.#held : still).push(request);
      if (isGranted) request.grant();
    }
    this.#waiting = still;
  }
}

interface Channel extends Pick<BroadcastChannel, 'postMessage' | 'close'> {
  readonly name: string;
  onmessage: ((event: MessageEvent) => void) | null;
  readonly deliver: (data: unknown) => void;
}

export class SimChannels {
  readonly #open = new Set<Channel>();

  open(tab: TabProcess, name: string): Channel {
    const inbox: unknown[] = [];
    const take = (): void => {
      const data = inbox.shift();
      if (this.#open.has(channel)) channel.onmessage?.({ data } as MessageEvent);
    };
    const channel: Channel = {
      name,
      onmessage: null,
      deliver: (data) => {
        inbox.push(data);
        tab.after(roundTripMs, take);
      },
      postMessage: (data: unknown) => {
        for (const other of this.#open) if (other.name === name && other !== channel) other.deliver(data);
      },
      close: () => void this.#open.delete(channel),
    };
    this.#open.add(channel);
    tab.atExit(() => channel.close());
    return channel;
  }
}
