/** The clients of one name in the PostgreSQL soak: pages that come and go, and an HTTP client of the backend. */
import { get } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/core/random.ts';
import type { Group } from '../../../src/group/group.ts';
import { newBrowser, openVisitor } from '../../shared/serve-process.ts';
import { type Chain, chain } from './chain.ts';
import type { Ending, History, Input } from './history.ts';
import type { Pace } from './pace.ts';

const longestAbsenceMs = 2000;
const longestVisitMs = 90_000;
/** Longer than the timeouts of the backend's calls, so that only a frozen process exceeds it. */
const requestMs = 25_000;
const forever = { timeoutMs: Number.POSITIVE_INFINITY };
/** The errors that a backend's call may end with during a fault. Any other fails the run. */
const transientCodes = new Set(['TIMEOUT', 'CLOSED', 'unreachable']);

type Answer<Value> = { readonly value: Value } | { readonly code: string; readonly outcome?: string };

/** Sends a request to the backend, on a new connection through the load balancer. */
export function askBackend<Value>(host: string, path: string): Promise<Answer<Value>> {
  return new Promise<Answer<Value>>((resolve, reject) => {
    const options = { agent: false, signal: AbortSignal.timeout(requestMs) };
    const request = get(`http://${host}${path}`, options, (body) => resolve(json(body) as Promise<Answer<Value>>));
    request.on('error', reject);
  }).catch(() => ({ code: 'unreachable' }));
}

export interface ClientsInit {
  readonly history: History;
  readonly invite: string;
  /** The host and port of the load balancer. */
  readonly host: string;
  readonly random: Random;
  readonly pace: Pace;
  readonly isOver: () => boolean;
}

export class Clients {
  readonly history: History;
  visits = 0;
  readonly #init: ClientsInit;
  /** For each client, when it invoked its latest command that was acknowledged. */
  readonly #servedAt = new Map<string, number>();
  readonly #groups = new Map<string, Group<Chain, string, Chain>>();
  /** The longest time that a page has waited for a result since the last call of `takeLongestWait`. */
  #longestWaitMs = 0;
  #commands = 0;

  constructor(init: ClientsInit) {
    this.#init = init;
    this.history = init.history;
  }

  /** Runs the clients until the time is up. Rejects if one of them gets a stale result or an unexpected error. */
  async run(): Promise<void> {
    await Promise.all([
      this.#runPage('resident', () => null),
      this.#runPage('visitor-a', () => this.#init.random.below(longestVisitMs)),
      this.#runPage('visitor-b', () => this.#init.random.below(longestVisitMs)),
      this.#work('backend', this.#init.isOver, (input) => this.#callBackend(input)),
    ]);
  }

  /** Describes the clients that have had no command acknowledged which they invoked after `time`. */
  unservedSince(time: number): readonly string[] {
    return [...this.#servedAt]
      .filter(([, at]) => at < time)
      .map(
        ([client]) => `${this.history.name} ${client} ${JSON.stringify(this.#groups.get(client)?.status() ?? null)}`,
      );
  }

  takeLongestWait(): number {
    const ms = this.#longestWaitMs;
    this.#longestWaitMs = 0;
    return ms;
  }

  /** Visits the group again and again, from the same browser or a new one. A visit can end during an operation. */
  async #runPage(client: string, drawVisitMs: () => number | null): Promise<void> {
    const { invite, random, isOver } = this.#init;
    this.#servedAt.set(client, 0);
    for (let browser = await newBrowser(); !isOver();) {
      const { host, vanish } = await openVisitor(browser);
      const group = await host.join(chain, invite);
      this.#groups.set(client, group);
      this.visits++;
      let hasLeft = false;
      const leave = (): void => {
        hasLeft = true;
        if (random.below(2) === 0) vanish();
        else host.close();
      };
      const call = async (input: Input): Promise<Ending> => {
        const begun = performance.now();
        try {
          return input === null ? (await group.read(undefined, forever)).value : await group.propose(input, forever);
        } catch (error) {
          if (hasLeft) return 'unknown';
          throw new Error(`${this.history.name} ${client}: ${JSON.stringify(group.status())}`, { cause: error });
        } finally {
          this.#longestWaitMs = Math.max(this.#longestWaitMs, performance.now() - begun);
        }
      };
      const visitMs = drawVisitMs();
      const leaving = visitMs === null ? undefined : setTimeout(leave, visitMs);
      await this.#work(client, () => hasLeft || isOver(), call);
      clearTimeout(leaving);
      host.close();
      await sleep(random.below(longestAbsenceMs));
      if (random.below(2) === 0) browser = await newBrowser();
    }
  }

  async #callBackend(input: Input): Promise<Ending> {
    const { name } = this.history;
    const answer = await askBackend<Chain>(
      this.#init.host,
      input === null ? `/read/${name}` : `/propose/${name}/${input}`,
    );
    if ('value' in answer) return answer.value;
    if (!transientCodes.has(answer.code)) throw new Error(`${name}: a call of the backend failed with ${answer.code}`);
    return answer.outcome === 'not-done' ? 'not-done' : 'unknown';
  }

  /** Writes twice as often as it reads, one operation at a time. */
  async #work(client: string, isDone: () => boolean, call: (input: Input) => Promise<Ending>): Promise<void> {
    const { random } = this.#init;
    if (!this.#servedAt.has(client)) this.#servedAt.set(client, 0);
    while (!isDone()) {
      const input = random.below(3) === 0 ? null : `${client}.${++this.#commands}`;
      const invokedAt = performance.now();
      const end = this.history.invoke(client, input);
      const ending = await call(input);
      end(ending);
      if (input !== null && typeof ending !== 'string') this.#servedAt.set(client, invokedAt);
      await this.#init.pace.rest(random);
    }
  }
}
