/**
 * Lets a page cut its own links, to demonstrate a partition between real tabs. The links are not closed; they deliver
 * nothing for a while, as on a bad network.
 */
import type { TestingHook } from '../../src/browser/testing-hook.ts';
import { seededRandom } from '../../src/core/random.ts';
import { hostOf, type NodeId } from '../../src/ids.ts';
import { FaultyLink, type LinkFaults, noFaults } from '../testing/faulty-link.ts';

const cutOff: LinkFaults = { ...noFaults, isSendingCut: true, isReceivingCut: true };

/** Simulates network partitions between this page and other members. Returned by `breakableLinks`. */
export interface LinkBreaker {
  /** Blocks all messages, in both directions, between this page and the host of `member` for the given duration. */
  cut(member: NodeId, milliseconds: number): void;
  /** Returns whether the connections to `member` are currently cut. */
  isCut(member: NodeId): boolean;
}

/**
 * Enables simulated network partitions in this page. Call it once, before opening a group: only connections created
 * afterwards can be cut. Cuts have no effect in a page that `flotilla/playwright` controls.
 */
export function breakableLinks(): LinkBreaker {
  const layers: { readonly peer: string; readonly layer: FaultyLink }[] = [];
  /** The timer that ends each active cut, by host id. */
  const cuts = new Map<string, ReturnType<typeof setTimeout>>();
  const isCut = (host: string): boolean => cuts.has(host);
  const refresh = (host: string): void => {
    const faults = isCut(host) ? cutOff : noFaults;
    for (const { peer, layer } of layers) if (peer === host) layer.setFaults(faults);
  };
  const hook: TestingHook = {
    hostOpened: () => Promise.resolve(),
    groupOpened: () => undefined,
    trace: () => undefined,
    addLayer(link, peer, clock) {
      const layer = new FaultyLink(link, { clock, random: seededRandom(0), faults: isCut(peer) ? cutOff : noFaults });
      layers.push({ peer, layer });
      return layer;
    },
  };
  const known = Symbol.for('flotilla.testing');
  // Keep an existing hook: a test that controls this page has installed it, and cuts links itself.
  if (!(known in globalThis)) Object.defineProperty(globalThis, known, { value: hook });
  return {
    cut(member, milliseconds) {
      const host = hostOf(member);
      clearTimeout(cuts.get(host));
      const heal = (): void => {
        cuts.delete(host);
        refresh(host);
      };
      cuts.set(host, setTimeout(heal, milliseconds));
      refresh(host);
    },
    isCut: (member) => isCut(hostOf(member)),
  };
}
