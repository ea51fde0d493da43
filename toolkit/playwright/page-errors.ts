/** Collects the uncaught errors and unhandled rejections of a cluster's pages, for `runChaos` and the fixture. */
import { stripVTControlCharacters } from 'node:util';
import type { Timeline } from '../testing/timeline.ts';

export interface PageErrorsInit {
  /** The option `failOnPageErrors`. */
  readonly failsTest: boolean;
  readonly timeline: Timeline;
  readonly print: (line: string) => void;
}

/** A page that throws in a loop must neither flood the output nor push the faults off the timeline. */
const maxDistinct = 20;
const maxRows = 1000;
const maxMessageLength = 500;
const maxFrames = 5;

/** Prints an error when a member first throws it, and counts each occurrence in exactly one summary. */
export class PageErrors {
  readonly failsTest: boolean;
  readonly #init: PageErrorsInit;
  /** How often each error has occurred since the last summary. */
  readonly #counts = new Map<string, number>();
  #total = 0;

  constructor(init: PageErrorsInit) {
    this.failsTest = init.failsTest;
    this.#init = init;
  }

  /** @param error as Playwright reports it. A thrown value that is not an `Error` may have no name and no stack */
  add(member: string, { name, message, stack = '' }: Error): void {
    const { timeline, print } = this.#init;
    const whole = stripVTControlCharacters([name, message].filter(Boolean).join(': '));
    const title = whole.length > maxMessageLength ? `${whole.slice(0, maxMessageLength)}…` : whole;
    const frames = stack.match(/^ {4}at .*/gm) ?? [];
    const details = [title, ...frames.slice(0, maxFrames)].join('\n');
    this.#total++;
    if (this.#total <= maxRows) timeline.record('error', member, details);
    if (this.#total === maxRows + 1) timeline.record('error', null, 'further uncaught errors have no rows');

    const own = `member ${member}: ${title}`;
    const key = this.#counts.has(own) || this.#counts.size < maxDistinct ? own : 'other errors';
    const count = this.#counts.get(key) ?? 0;
    this.#counts.set(key, count + 1);
    if (key === own && count === 0) print(`uncaught error in the page of member ${member}: ${details}`);
  }

  /** Describes the errors since the last summary. Returns null if there were none. */
  takeSummary(): string | null {
    if (this.#counts.size === 0) return null;
    const lines = [...this.#counts].map(([error, count]) => `  ${count} × ${error}`);
    this.#counts.clear();
    if (!this.failsTest) lines.push('To fail the test for these, pass `failOnPageErrors: true` to `cluster`.');
    return ['the pages had uncaught errors:', ...lines].join('\n');
  }
}
