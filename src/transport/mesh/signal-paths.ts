/** The known signaling paths to one remote host, most recently seen first. */
import type { SignalPath } from '../signaling/peer-discovery.ts';

export class SignalPaths {
  all: readonly SignalPath[] = [];

  /** Adds a path, in place of any earlier one with the same route. */
  add(path: SignalPath): void {
    this.all = [path, ...this.all.filter((known) => !isSameRoute(known, path))];
  }

  remove(isLost: (path: SignalPath) => boolean): void {
    if (this.all.some(isLost)) this.all = this.all.filter((path) => !isLost(path));
  }

  /** Returns the best usable path, if any. A tab-to-tab path is preferred because it needs no third party. */
  best(isUsable: (path: SignalPath) => boolean): SignalPath | undefined {
    const usable = this.all.filter(isUsable);
    return usable.find(({ kind }) => kind === 'tab') ?? usable[0];
  }

  /** Returns the host's name at the signaling server: that of `preferred` if it has one, or else the latest. */
  serverName(preferred: SignalPath): string | undefined {
    for (const path of [preferred, ...this.all]) if (path.kind === 'server') return path.name;
    return undefined;
  }

  /**
   * Returns whether an offer that was sent `on` a path must have been lost, given a new hello on the path `hello`. A
   * host sends one hello on a path each time that either side joins the topic. An earlier offer on the same path, or on
   * a path that no longer exists, was therefore sent while one side was absent. An answered offer is lost only if a
   * side has reconnected to the signaling server, because its candidates may belong to the old network.
   */
  isOfferLost(on: SignalPath, isAnswered: boolean, hello: SignalPath): boolean {
    if (!isAnswered) return !this.all.includes(on) || isSameRoute(on, hello);
    if (on.kind !== 'server' || hello.kind !== 'server' || !isSameRoute(on, hello)) return false;
    return on.name !== hello.name || !this.all.some((known) => isSameRoute(known, on));
  }
}

/** Returns whether two paths lead to the same connection of a signaling channel, in the same topic. */
export function isSameConnection(one: SignalPath, other: SignalPath): boolean {
  return one.kind !== 'mesh' && other.kind !== 'mesh' && isSameRoute(one, other) && one.name === other.name;
}

function isSameRoute(one: SignalPath, other: SignalPath): boolean {
  if (one.discovery !== other.discovery || one.kind !== other.kind) return false;
  // Ignore connection names: the signaling server may still list a dead connection, so the newest replaces it.
  return one.kind !== 'mesh' || (other.kind === 'mesh' && one.via === other.via);
}
