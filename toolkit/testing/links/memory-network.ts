/**
 * Connects hosts in one process. Each runs the real `Mesh`, with its handshake, admission and keep-alive, and finds the
 * others in the signaling server's own topics. Only the transport of signals and frames is simulated.
 */
import { LocalTopics } from '../../../signaling-server/topics.ts';
import type { HostId } from '../../../src/ids.ts';
import type { ConnectorFactory } from '../../../src/transport/transport.ts';
import type { ProcessClock } from '../../world/process-clock.ts';
import type { Throttle } from '../throttle.ts';
import { memoryConnector, type MemoryHost } from './memory-connector.ts';
import { MemoryEndpoint, type Switchboard } from './memory-endpoint.ts';
import { MemoryLink } from './memory-link.ts';

/** What happens to frames between two hosts. */
export interface MemoryPaths {
  /** Delivers a frame to a host, later. Frames from one host to another arrive in order. */
  carry(from: HostId, to: HostId, deliver: () => void): void;
  /** Whether two hosts can exchange signals and open a link now. By default they can. */
  canLink?(one: HostId, other: HostId): boolean;
  /** Creates the bandwidth limit for one direction of a new link. */
  createThrottle?(from: HostId, to: HostId): Throttle;
}

/** Two endpoints that exchange no signals: until `connect`, or until their path works again. */
type Separation = 'disconnected' | 'unreachable';

export class MemoryNetwork implements Switchboard {
  readonly topics: LocalTopics = new LocalTopics();
  readonly endpoints: Map<string, MemoryEndpoint> = new Map();
  readonly #clock: ProcessClock;
  readonly #paths: MemoryPaths;
  /** By the names of both endpoints: see `pairOf`. */
  readonly #separations = new Map<string, Separation>();
  #runs = 0;

  /** @param clock of a process that is always awake */
  constructor(clock: ProcessClock, paths: MemoryPaths) {
    this.#clock = clock;
    this.#paths = paths;
  }

  /** Returns the connector factory for a host. A connector with other keys has the same paths and faults. */
  attach(host: MemoryHost): ConnectorFactory {
    return (received, keys) => {
      const endpoint = new MemoryEndpoint(this, `run${++this.#runs}`, host.identity.id, host.clock);
      this.endpoints.set(endpoint.name, endpoint);
      return memoryConnector({ ...host, ...keys }, endpoint, received);
    };
  }

  /** Whether the host has a link to any other. */
  hasLinks(host: HostId): boolean {
    return this.#at(host).some(({ hasLinks }) => hasLinks);
  }

  /** Closes the link between two hosts at both ends. They stay apart until `connect`, or until one restarts. */
  disconnect(one: HostId, other: HostId): void {
    for (const here of this.#at(one)) {
      for (const there of this.#at(other)) {
        this.#separate(here, there, 'disconnected');
        here.closeLinksTo(there);
        there.closeLinksTo(here);
      }
    }
  }

  /** Undoes `disconnect`. */
  connect(one: HostId, other: HostId): void {
    for (const here of this.#at(one)) {
      for (const there of this.#at(other)) this.#reunite(here, there);
    }
  }

  /** Introduces the hosts to each other that have failed to connect, and whose path works again. */
  retryUnreachable(): void {
    for (const [pair, separation] of this.#separations) {
      const [one, other] = pair.split(' ').map((name) => this.endpoints.get(name));
      if (one === undefined || other === undefined) this.#separations.delete(pair);
      else if (separation === 'unreachable' && this.#canLink(one, other)) this.#reunite(one, other);
    }
  }

  reach(from: MemoryEndpoint, name: string): MemoryEndpoint | null {
    const to = this.endpoints.get(name);
    if (to === undefined || this.#separations.has(pairOf(from, to))) return null;
    if (this.#canLink(from, to)) return to;
    this.#separate(from, to, 'unreachable');
    return null;
  }

  createLink({ host: one }: MemoryEndpoint, { host: other }: MemoryEndpoint): readonly [MemoryLink, MemoryLink] {
    const paths = this.#paths;
    const [near, far] = MemoryLink.pair(undefined, undefined, (run) => this.#clock.later(run), [
      (deliver) => paths.carry(one, other, deliver),
      (deliver) => paths.carry(other, one, deliver),
    ]);
    near.binding = { local: one, remote: other };
    far.binding = { local: other, remote: one };
    near.throttle = paths.createThrottle?.(one, other);
    far.throttle = paths.createThrottle?.(other, one);
    return [near, far];
  }

  #at(host: HostId): readonly MemoryEndpoint[] {
    return [...this.endpoints.values()].filter((endpoint) => endpoint.host === host);
  }

  #canLink(one: MemoryEndpoint, other: MemoryEndpoint): boolean {
    return this.#paths.canLink?.(one.host, other.host) ?? true;
  }

  #separate(one: MemoryEndpoint, other: MemoryEndpoint, separation: Separation): void {
    if (this.#separations.get(pairOf(one, other)) === separation) return;
    this.#separations.set(pairOf(one, other), separation);
    one.lose(other);
    other.lose(one);
  }

  #reunite(one: MemoryEndpoint, other: MemoryEndpoint): void {
    if (this.#separations.delete(pairOf(one, other))) one.find(other);
  }
}

function pairOf(one: MemoryEndpoint, other: MemoryEndpoint): string {
  return [one.name, other.name].sort().join(' ');
}
