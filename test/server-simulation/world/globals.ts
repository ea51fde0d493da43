/**
 * Replaces the sources of time and randomness, and the web APIs that the library reaches through globals, with those of
 * the current simulated process. This cannot be undone, so the simulation runs in a worker thread of its own.
 */
import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { installCrypto } from './instant-crypto.ts';
import { instantGzip } from './instant-gzip.ts';
import type { Dice } from '../../../toolkit/world/dice.ts';
import type { Environment, Scheduler, SimProcess, SimRequest } from '../../../toolkit/world/scheduler.ts';

let active: { readonly scheduler: Scheduler; readonly dice: Dice } | null = null;

function running(): NonNullable<typeof active> {
  if (active === null) throw new Error('no simulation is running');
  return active;
}

const current = (): SimProcess => running().scheduler.current;

function environment(): Environment {
  const { environment: found } = current();
  if (found === null) throw new Error('only a tab has this API');
  return found;
}

class Timer {
  readonly cancel: () => void;

  constructor(cancel: () => void) {
    this.cancel = cancel;
  }

  unref(): this {
    return this;
  }
}

const clear = (timer: Timer | undefined): void => timer?.cancel();

function replace(owner: object, values: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(values)) {
    Object.defineProperty(owner, name, { configurable: true, writable: true, value });
  }
}

const pageGlobals = new WeakMap<SimProcess, { readonly document: object; readonly navigator: object }>();

/** Gives the current tab a `document` and `navigator.locks`, which `signOut` requires. */
export function exposePageGlobals(locks: LockManager): void {
  pageGlobals.set(current(), { document: new EventTarget(), navigator: { locks } });
}

function installPageGlobals(): void {
  for (const name of ['document', 'navigator'] as const) {
    const original: unknown = globalThis[name];
    const get = (): unknown => pageGlobals.get(current())?.[name] ?? original;
    Object.defineProperty(globalThis, name, { configurable: true, get });
  }
}

function install(): void {
  const randomBytes = (length: number): Uint8Array<ArrayBuffer> => running().dice.bytes(length);
  const randomUUID = (): string => Buffer.from(randomBytes(16)).toString('hex');
  installCrypto(randomBytes);
  installPageGlobals();
  replace(nodeCrypto, { randomUUID });
  syncBuiltinESMExports();
  replace(crypto, {
    randomUUID,
    getRandomValues: (bytes: Uint8Array) => {
      bytes.set(randomBytes(bytes.byteLength));
      return bytes;
    },
  });
  replace(Math, { random: () => running().dice.fraction() });
  replace(Date, { now: () => current().wallTime() });
  replace(performance, { now: () => current().now() });
  replace(AbortSignal, {
    timeout: (milliseconds: number) => {
      const controller = new AbortController();
      current().after(milliseconds, () => controller.abort(new DOMException('timed out', 'TimeoutError')));
      return controller.signal;
    },
  });
  replace(globalThis, {
    ...instantGzip,
    setTimeout: (action: () => void, milliseconds = 0) => new Timer(current().after(milliseconds, action)),
    setInterval: (action: () => void, milliseconds: number) => new Timer(current().every(milliseconds, action)),
    setImmediate: (action: () => void) => new Timer(current().after(0, action)),
    clearTimeout: clear,
    clearInterval: clear,
    queueMicrotask: (action: () => void) => current().defer(action),
    fetch: (url: URL | string, { headers, body, signal = null }: RequestInit) =>
      environment().fetch({ url: new URL(url), headers, body } as SimRequest, signal),
    BroadcastChannel: function openChannel(name: string) {
      return environment().openChannel(name);
    },
    sessionStorage: {
      getItem: (key: string) => environment().session.get(key) ?? null,
      setItem: (key: string, value: string) => environment().session.set(key, value),
    },
  });
}

/** Connects the globals to a run. */
export function useGlobals(scheduler: Scheduler, dice: Dice): void {
  if (active === null) install();
  active = { scheduler, dice };
}
