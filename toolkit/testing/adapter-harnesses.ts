/** Connects an application's key-value store to `storageAcceptance`, and its channels to `linkAcceptance`. */
import { validateFunction } from '../../src/arguments.ts';
import { toBase64Url } from '../../src/encoding/base64url.ts';
import { randomBytes } from '../../src/identity/crypto.ts';
import { newGroupId } from '../../src/storage/new-member.ts';
import { openDatabase, validateStore } from '../../src/storage/key-value/key-value-database.ts';
import type { KeyValueStore } from '../../src/storage/key-value/key-value-store.ts';
import { systemClock } from '../../src/system-clock.ts';
import { type CustomTransport, transportOver } from '../../src/transport/custom/custom-transport.ts';
import { RoutedLinks } from '../../src/transport/custom/routed-links.ts';
import { Router } from '../../src/transport/custom/router.ts';
import type { Link, LinkListener } from '../../src/transport/link.ts';
import { defaultStageTimeouts, type LinkAttempt } from '../../src/transport/signaling/link-attempt.ts';
import type { StorageFault, StorageHarness } from './acceptance.ts';
import type { LinkHarness } from './link-acceptance.ts';

/**
 * Creates the harness for one case of `storageAcceptance`. It injects write failures, and closes the store at the end.
 * @param store an empty store
 */
export async function keyValueHarness(store: KeyValueStore): Promise<StorageHarness> {
  validateStore(store, 'store');
  let next: StorageFault | null = null;
  const database = await openDatabase({
    name: `acceptance ${toBase64Url(randomBytes(8))}`,
    store: {
      get: (key) => store.get(key),
      keys: (from, to) => store.keys(from, to),
      write: async (changes) => {
        const fault = next;
        next = null;
        if (fault !== 'failed-before') await store.write(changes);
        if (fault !== null) throw new Error('an injected failure');
      },
      close: () => store.close?.(),
    },
  });
  const one = newGroupId(randomBytes);
  const other = newGroupId(randomBytes);
  return {
    open: () => Promise.resolve(database.storage(one)),
    openOther: () => Promise.resolve(database.storage(other)),
    faults: ['failed-before', 'failed-after'],
    fail: (fault) => (next = fault),
    dispose: () => database.close(),
  };
}

const reachTimeoutMs = 10_000;

/** One end of the link under test. */
class End {
  readonly router = new Router();
  readonly transport = transportOver(this.router);
  readonly links: RoutedLinks;
  /** Resolves when this end has a route to the other. */
  readonly reached: Promise<void>;

  constructor(name: string, peer: string) {
    this.links = new RoutedLinks(this.router, name);
    this.reached = new Promise((resolve) => {
      this.router.attach(name, {
        topics: () => [],
        changed: () => {
          if (this.router.hosts().has(peer)) resolve();
        },
        received: (from, payload) => {
          if (payload.kind !== 'signal') this.links.received(from, payload);
        },
      });
    });
  }
}

/** Opens a link between two ends, passing the signals directly. */
function openLink(one: End, other: End, listeners: readonly [LinkListener, LinkListener]): Promise<[Link, Link]> {
  return new Promise((resolve, reject) => {
    const init = { number: 1, clock: systemClock, timeouts: defaultStageTimeouts };
    const failed = ({ detail }: { readonly detail: string }): void => reject(new Error(detail));
    let offered: Link | null = null;
    const answer = (offer: string): LinkAttempt =>
      other.links.start({ ...init, initiator: false }, 'one', offer, {
        signal: (signal) => offering.signal(signal),
        opened: (link) => {
          if (offered !== null) resolve([offered, link]);
          return listeners[1];
        },
        failed,
      });
    const offering: LinkAttempt = one.links.start({ ...init, initiator: true }, 'other', '', {
      signal: (signal) => {
        if (signal.type === 'tab-offer') answer(signal.channel);
      },
      opened: (link) => {
        offered = link;
        return listeners[0];
      },
      failed,
    });
  });
}

/**
 * Creates the harness for one case of `linkAcceptance`, which then tests a link over the application's channels.
 * @param connect adds a channel to each transport, so that they are connected. It may be asynchronous, and may return
 *   a cleanup function.
 */
export function channelHarness(
  connect: (one: CustomTransport, other: CustomTransport) => unknown,
): Promise<LinkHarness> {
  validateFunction(connect, 'connect');
  const one = new End('one', 'other');
  const other = new End('other', 'one');
  let cleanup: unknown;
  return Promise.resolve({
    open: async (...listeners) => {
      cleanup = await connect(one.transport, other.transport);
      await new Promise((resolve, reject) => {
        const stop = systemClock.after(reachTimeoutMs, () => {
          const problem = one.transport.status().problem ?? other.transport.status().problem ?? 'no message arrived';
          reject(new Error(`the two transports did not reach each other within ${reachTimeoutMs} ms: ${problem}`));
        });
        void Promise.all([one.reached, other.reached]).then(stop).then(resolve);
      });
      return openLink(one, other, listeners);
    },
    dispose: async () => {
      for (const { transport } of [one, other]) transport.close();
      if (typeof cleanup === 'function') await (cleanup as () => unknown)();
    },
  });
}
