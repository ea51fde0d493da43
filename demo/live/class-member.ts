/**
 * One member's part in a class. It reports its trace to the pages of its own browser, publishes a summary for other
 * devices, and cuts its links when one of those asks.
 */
import type { NodeId } from 'flotilla';
import type { LinkBreaker } from '../../toolkit/devtools/link-breaker.ts';
import type { Cut, MemberName } from '../cluster/trace-channel.ts';
import { TraceReporter } from '../cluster/trace-reporter.ts';
import { inMs, keepDoing } from '../view/pace.ts';
import {
  type ClassPresence,
  largeClassSize,
  type DemoGroup,
  mostCutsShown,
  shareIntervalMs,
  shortId,
  type CutRequest,
} from './class-presence.ts';
import { type Command, printCommand } from './machine.ts';
import { MemberSummarizer } from './member-summarizer.ts';

const checkEveryMs = 200;
const keptCuts = 8;

export class ClassMember {
  readonly group: DemoGroup;
  readonly #summarizer: MemberSummarizer;
  readonly #reporter: TraceReporter<Command> | null;
  /** The number of each peer's last request for a cut. */
  readonly #followed = new Map<NodeId, number>();
  #requests: readonly CutRequest[] = [];
  #task: ClassPresence['task'];
  #sharedAt = Number.NEGATIVE_INFINITY;
  #name: MemberName;

  /** @param breaker without one, the member only publishes its summary */
  constructor(group: DemoGroup, name: MemberName, breaker?: LinkBreaker) {
    this.group = group;
    this.#name = name;
    this.#summarizer = new MemberSummarizer(group);
    this.#reporter = breaker
      ? new TraceReporter({ group, breaker, name: () => this.#name, print: printCommand })
      : null;
    this.#share();
    const stop = keepDoing(() => {
      if (performance.now() - this.#sharedAt >= shareIntervalMs(group.presence.all.length)) this.#share();
      this.#followRequests();
    }, inMs(checkEveryMs));
    group.on('stopped', stop);
  }

  get name(): MemberName {
    return this.#name;
  }

  rename(name: MemberName): void {
    this.#name = name;
    this.#share();
  }

  /** Shows the others which task this page plays; undefined for none. */
  plays(task: ClassPresence['task']): void {
    this.#task = task;
    this.#share();
  }

  /** Asks the members on other devices to cut their links. */
  requestCut({ one, other, ms }: Cut): void {
    const number = (this.#requests.at(-1)?.number ?? Date.now()) + 1;
    const between = [shortId(one), other && shortId(other)] as const;
    this.#requests = [...this.#requests, { number, between, ms }].slice(-keptCuts);
    this.#share();
  }

  #share(): void {
    if (this.group.status().stopped !== null) return;
    const { presence } = this.group;
    this.#sharedAt = performance.now();
    const isHidden = 'document' in globalThis && document.hidden;
    presence.set({
      ...this.#name,
      member: this.#summarizer.draw({ hasTimer: presence.all.length <= largeClassSize, isHidden }),
      sent: this.#summarizer.sent,
      cuts: this.#requests,
      isCutFrom: (this.#reporter?.cutFrom ?? []).slice(0, mostCutsShown).map(shortId),
      ...(this.#task !== undefined && { task: this.#task }),
    });
  }

  #followRequests(): void {
    const { all, others } = this.group.presence;
    const idOf = (short: string): NodeId | undefined => all.find(({ member }) => shortId(member) === short)?.member;
    for (const { member, value } of others) {
      const followed = this.#followed.get(member);
      this.#followed.set(member, value.cuts.at(-1)?.number ?? followed ?? 0);
      // Requests from before this member joined are ignored.
      for (const { between, ms } of value.cuts.filter(({ number }) => number > (followed ?? Infinity))) {
        const one = idOf(between[0]);
        const other = between[1] === null ? null : idOf(between[1]);
        if (one !== undefined && other !== undefined) this.#reporter?.cut({ one, other, ms });
      }
    }
  }
}
