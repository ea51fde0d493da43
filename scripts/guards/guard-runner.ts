/**
 * The Vitest runner of `npm run guards`. It runs a test unchanged, and then retries it once for each surviving mutant
 * that would have changed a value in that run. No module is loaded again, so a mutant costs only the time of the test.
 */
import { setMaxListeners } from 'node:events';
import { type RunnerTestCase, TestRunner } from 'vitest';
import { readKills, recordKill } from './kill-log.ts';

/** A mutant is tried on every fast test, but only on this many slow ones. */
const maxSlowTests = 4;
const slowMs = 150;
/** A mutant that takes effect this many times more often than predicted is in an endless loop. */
const loopFactor = 2000;

type Phase =
  | { readonly kind: 'baseline' }
  | { readonly kind: 'mutant'; readonly id: string; hitsLeft: number }
  /** A last unchanged run. If it fails, the test is not repeatable, and its kills do not count. */
  | { readonly kind: 'control' };

const slowTests = new Map<string, number>();

/** The runs of one test. */
class Trial {
  phase: Phase = { kind: 'baseline' };
  baselineMs = 0;
  readonly #title: string;
  /** The untried mutants, and how often each would have changed a value in the baseline. */
  readonly #hits = new Map<string, number>();
  readonly #alreadyKilled = readKills();
  readonly #killed: string[] = [];

  constructor(title: string) {
    this.#title = title;
  }

  probe(id: string, neutral: boolean, value: unknown): unknown {
    const { phase } = this;
    if (Boolean(value) === neutral) return value;
    if (phase.kind === 'baseline') this.#hits.set(id, (this.#hits.get(id) ?? 0) + 1);
    return phase.kind === 'mutant' && phase.id === id && phase.hitsLeft-- > 0 ? neutral : value;
  }

  /** Records the result of a run, and returns whether another must follow. */
  advance(hasPassed: boolean): boolean {
    const { phase } = this;
    if (phase.kind !== 'mutant' && !hasPassed) return false;
    if (phase.kind === 'control') {
      for (const id of this.#killed) recordKill(id, this.#title);
      return false;
    }
    if (phase.kind === 'mutant' && (!hasPassed || phase.hitsLeft < 0)) this.#killed.push(phase.id);
    this.phase = this.#nextPhase();
    return this.phase.kind === 'mutant' || this.#killed.length > 0;
  }

  #nextPhase(): Phase {
    for (const [id, hits] of this.#hits) {
      this.#hits.delete(id);
      if (this.#alreadyKilled.has(id)) continue;
      if (this.baselineMs > slowMs) {
        const tried = slowTests.get(id) ?? 0;
        if (tried >= maxSlowTests) continue;
        slowTests.set(id, tried + 1);
      }
      return { kind: 'mutant', id, hitsLeft: hits * loopFactor };
    }
    return { kind: 'control' };
  }
}

let trial = new Trial('');
Object.assign(globalThis, { probeGuard: (...given: Parameters<Trial['probe']>) => trial.probe(...given) });

async function withTimeout(milliseconds: number, run: () => unknown): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise((_, reject) => (timer = setTimeout(reject, milliseconds, new Error('timed out'))));
  try {
    await Promise.race([run(), timeout]);
  } finally {
    clearTimeout(timer);
  }
}

// Vitest requires a default export.
export default class GuardRunner extends TestRunner {
  override onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    trial = new Trial(test.fullName);
    setMaxListeners(0, test.context.signal);
    // Vitest retries a failed test for as long as the condition holds.
    test.retry = { count: Number.MAX_SAFE_INTEGER, condition: /^next run$/ };
    return super.onBeforeRunTask(test);
  }

  async runTask(test: RunnerTestCase): Promise<void> {
    // Vitest would wait for the pending assertions of an earlier run that has timed out.
    test.promises = [];
    const run = TestRunner.getTestFn(test);
    const startedAt = performance.now();
    await (trial.phase.kind === 'mutant' ? withTimeout(1500 + 3 * trial.baselineMs, run) : run());
    if (trial.phase.kind === 'baseline') trial.baselineMs = performance.now() - startedAt;
  }

  override async onAfterRetryTask(...args: Parameters<TestRunner['onAfterRetryTask']>): Promise<void> {
    await super.onAfterRetryTask(...args);
    const [{ result }] = args;
    if (result === undefined || !trial.advance(result.state === 'pass')) return;
    result.state = 'fail';
    result.errors = [{ name: 'Error', message: 'next run' }];
  }
}
