/**
 * Opens the hosts of a backend. They have the host key of a name and store nothing on disk. Their features omit the
 * registration with the server, which would be an HTTP request to the public URL.
 */
import { after, type Clock } from '../../clock.ts';
import { featuresWith } from '../../features/feature-set.ts';
import { optionalCode } from '../../features/index.ts';
import { trackServerWatermark } from '../../features/server-client/server-watermark.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { Host } from '../../host/host.ts';
import type { Platform } from '../../host/platform.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { hostSigner, makeIdentity } from '../../identity/host-keys.ts';
import { Mesh } from '../../transport/mesh/mesh.ts';
import type { WebSocketFactory } from '../../transport/signaling/signaling-client.ts';
import { socketConnect } from '../../transport/socket/socket-connection.ts';
import type { Timers } from '../../transport/timers.ts';

export interface BackendHostInit extends Pick<Platform, 'database' | 'shared' | 'clock' | 'isGuest'> {
  /** Opens a socket to the owner of the name. */
  readonly connect: WebSocketFactory;
}

const serverFeatures = (context: FeatureContext): GroupFeature[] => [
  trackServerWatermark(context),
  { status: () => ({ server: { isKept: true, problem: null } }) },
];

const features = featuresWith({ ...optionalCode, server: () => Promise.resolve({ serverFeatures }) });

const runBytes = 8;

export async function openBackendHost({ connect, clock: outer, ...platform }: BackendHostInit): Promise<Host> {
  const owner = await hostSigner(platform.database);
  const identity = await hostSigner(await makeIdentity());
  const clock = new HostClock(outer);
  const timers: Timers = {
    now: () => clock.now(),
    after: (milliseconds, callback) => after(clock, milliseconds, callback),
    every: (milliseconds, callback) => clock.every(milliseconds, callback),
    random: () => Math.random(),
  };
  const links = { openWebSocket: connect, connect: socketConnect({ open: connect }), configuration: {} };
  const run = toBase64Url(randomBytes(runBytes));
  return new Host({
    ...platform,
    clock,
    features,
    connector: (received) => new Mesh(received, { ...links, owner, identity, run, timers }),
    fillRandom: (bytes) => bytes.set(randomBytes(bytes.byteLength)),
    idle: () => undefined,
    release: () => clock.close(),
  });
}

/** A view of a clock whose timers end with their host. */
class HostClock implements Clock {
  readonly #clock: Clock;
  readonly #timers = new Set<() => void>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wallTime(): number {
    return this.#clock.wallTime();
  }

  every(milliseconds: number, callback: () => void): () => void {
    if (this.#isClosed) return () => undefined;
    const stop = this.#clock.every(milliseconds, callback);
    this.#timers.add(stop);
    return () => {
      if (this.#timers.delete(stop)) stop();
    };
  }

  defer(callback: () => void): void {
    this.#clock.defer(callback);
  }

  later(callback: () => void): void {
    this.#clock.later(callback);
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#timers) stop();
    this.#timers.clear();
  }
}
