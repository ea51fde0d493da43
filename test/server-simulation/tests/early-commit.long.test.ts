/**
 * The option `earlyCommit` with real hosts and a real server, in virtual time with round trips of 80 ms.
 *
 * @module-tag full
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterAll, describe, expect, test } from 'vitest';
import { bundleServerWorker } from '../../../scripts/simulate-server/bundle.ts';
import { someOf } from '../../cases.ts';
import type { CommandTimes, FrozenVoter } from './early-commit/latencies.ts';
import type { Outcome, Scripts } from './early-commit/worker.ts';

const bundle = await bundleServerWorker(null, new URL('./early-commit/worker.ts', import.meta.url));
const worker = new Worker(bundle.path, { execArgv: [] });
afterAll(async () => {
  await worker.terminate();
  bundle.remove();
});

type ResultOf<Name extends keyof Scripts> = Awaited<ReturnType<Scripts[Name]>>;

async function play<Name extends keyof Scripts>(
  name: Name,
  setup?: Parameters<Scripts[Name]>[1],
): Promise<ResultOf<Name>> {
  worker.postMessage([name, setup]);
  const [outcome] = (await once(worker, 'message')) as [Outcome<ResultOf<Name>>];
  if ('error' in outcome) throw new Error(outcome.error);
  return outcome.result;
}

/** Ignores the rounding errors of virtual time. */
function expectWithin(actualMs: number | undefined, limitMs: number): void {
  expect(Math.round(actualMs ?? Infinity)).toBeLessThanOrEqual(limitMs);
}

/** A server commits alone only after an election timeout (W1). */
const withoutSecondCopyMs = 1000;

const kindsOf = (times: readonly CommandTimes[]): string => times.map(({ kind }) => kind).join(' ');
const allAsk = (pages: number): boolean[] => Array.from({ length: pages }, () => true);

describe('among browsers', () => {
  const groups = [
    [2, 'leader voter'],
    [3, 'leader voter voter'],
    [4, 'leader voter voter learner'],
  ] as const;

  test.each(someOf(groups))(
    "R28 of %i, a voter has its result in 80 ms, and the leader's command in 40",
    async (size, kinds) => {
      const times = await play('timeCommands', { options: allAsk(size) });
      expect(kindsOf(times)).toBe(kinds);
      for (const [i, { kind, result, staleReads }] of times.entries()) {
        expectWithin(result, kind === 'learner' ? 160 : 80);
        if (kind === 'voter') expectWithin(times[0]?.seen[i], 40);
        expect(staleReads).toBe(0);
      }
    },
  );

  test.each(groups)('R28 of %i, the leader and the voters wait for one write of 30 ms', async (size, kinds) => {
    const times = await play('timeCommands', { options: allAsk(size), diskMs: 30 });
    expect(kindsOf(times)).toBe(kinds);
    for (const { kind, result } of times) if (kind !== 'learner') expect(result).toBe(110);
  });

  test('R28 among five voters, no follower commits before the leader', async () => {
    const times = await play('timeCommands', { options: allAsk(5) });
    expect(kindsOf(times)).toBe('leader voter voter voter voter');
    for (const { seen } of times) expect(Math.min(...seen)).toBe(seen[0]);
  });

  test.each([true, false])(
    'R28 a page with `earlyCommit: false` follows a leader with earlyCommit: %s',
    async (ofLeader) => {
      const times = await play('timeCommands', { options: [ofLeader, true, false] });
      const [, asking, other] = times;
      expect(kindsOf(times)).toBe('leader voter voter');
      expectWithin(asking?.result, 80);
      expect(other?.result).toBe(160);
      for (const { seen, staleReads } of times) {
        expect(seen[2]).toBeGreaterThan(seen[0] ?? Infinity);
        expect(staleReads).toBe(0);
      }
    },
  );
});

describe.each(someOf([true, false]))('with a server, and access control: %s', (hasAccessControl) => {
  test.each([
    [1, 'voter'],
    [3, 'voter learner learner'],
  ])('W9 each of %i pages has its result, and all see it, in 80 ms', async (size, kinds) => {
    const times = await play('timeCommands', { options: allAsk(size), hasServer: true, hasAccessControl });
    expect(kindsOf(times)).toBe(kinds);
    for (const { result, seen, staleReads } of times) {
      expectWithin(Math.max(result, ...seen), 80);
      expect(staleReads).toBe(0);
    }
  });

  test('W9 a page with `earlyCommit: false` waits for the commit notification', async () => {
    const times = await play('timeCommands', { options: [false, true, false], hasServer: true, hasAccessControl });
    expect(times.map(({ result }) => Math.round(result))).toEqual([160, 80, 160]);
    expect(times.map(({ staleReads }) => staleReads)).toEqual([0, 0, 0]);
  });

  const besideFrozenVoter = (setup: FrozenVoter): Promise<number> =>
    play('timeBesideFrozenVoter', { ...setup, hasAccessControl });

  test('W9 a frozen voter does not delay a page with the option', async () => {
    expectWithin(await besideFrozenVoter({ proposer: {} }), 80);
  });

  test("W9 a page with the option is the second copy of another page's command", async () => {
    expectWithin(await besideFrozenVoter({ proposer: { earlyCommit: false }, bystander: 'editor' }), 160);
  });

  test.each<FrozenVoter>(
    someOf([
      { proposer: { earlyCommit: false } },
      { proposer: { earlyCommit: true, guest: true } },
      { proposer: { earlyCommit: true, isInMemory: true } },
      { proposer: { earlyCommit: false }, bystander: 'guest' },
      { proposer: { earlyCommit: false }, bystander: 'page in memory' },
      { proposer: { earlyCommit: false }, bystander: 'reader' },
    ]),
  )('W9 there is no second copy with %j', async (setup) => {
    expect(await besideFrozenVoter(setup)).toBeGreaterThan(withoutSecondCopyMs);
  });

  describe.each(['voter', 'learner'] as const)("while a %s's acknowledgement is late", (proposer) => {
    test.each(someOf(['first open', 'open', 'read', 'barrier', 'propose'] as const))(
      "Q10 a backend's %s finds its command",
      async (call) => {
        expect(await play('callBackend', { proposer, call, hasAccessControl })).toBe(1);
      },
    );
  });
});

test('W9 a page stops being a second copy as soon as the server has applied its demotion to reader', async () => {
  expectWithin(await play('timeAfterRoleChange', 'owner'), 80);
  expect(await play('timeAfterRoleChange', 'reader')).toBeGreaterThan(withoutSecondCopyMs);
});

describe("while a page's acknowledgement is late", () => {
  test.each([
    ['learner', 'owner'],
    ['learner', 'backend'],
    ['voter', 'backend'],
  ] as const)('P16 a %s that it has removed is not sent the next command of the %s', async (kind, nextProposer) => {
    expect(await play('writeAfterRemoval', { kind, nextProposer })).toBe(false);
  });

  test('W9 a server that shuts down hands its command to the voting page', async () => {
    expect(await play('shutDown')).toBe(1);
  });
});
