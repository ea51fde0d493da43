/** Calls of `flotilla/machines` and `flotilla/testing`, and those that read a lab's link, with arbitrary arguments. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import type { ReducerMachine } from '../../src/machine/define/reducer.ts';
import * as machines from '../../src/machines/index.ts';
import { createMemoryStore } from '../../src/storage/key-value/index.ts';
import { readAction, readSetup } from '../../toolkit/simulation/cluster-actions.ts';
import { recordSeed } from '../../toolkit/simulation/recorded-run.ts';
import { searchHarm } from '../../toolkit/simulation/run-search.ts';
import * as testing from '../../toolkit/testing/index.ts';
import { type Call, callsOf, failing, judgeCall } from './hostile.ts';

const { chat, counter, keyValue, lock } = machines;

/** The state after a command. */
function after<State, Command>(machine: ReducerMachine<State, Command, unknown>, command: Command): State {
  const context = {
    index: 1,
    term: 1,
    time: 0,
    wallTime: 0,
    proposer: 'm' as NodeId,
    version: 1,
    random: { below: () => 0 },
  };
  return machine.apply(machine.initial, command, context).state;
}

const ofMachines: Readonly<Record<string, Call>> = {
  chat: { right: ['talk'] },
  checkMachine: { right: [counter(), [{ add: 1 }]] },
  counter: { right: ['count'] },
  keyValue: { right: ['settings', { autoExpire: true }] },
  lock: { right: ['locks', { autoExpire: true }] },
  lockOf: { right: [after(lock(), { op: 'acquire', name: 'door', owner: 'ann', ttlMs: 5 }), 'door'] },
  messagesAfter: { right: [after(chat(), { say: 'hello', as: 'Ann' }), 0, 10] },
  queue: { right: ['work', { autoExpire: true }] },
  valueOf: { right: [after(keyValue(), { op: 'put', key: 'b', value: 1 }), 'b'] },
  valuesIn: {
    right: [after(keyValue(), { op: 'put', key: 'b', value: 1 }), { from: 'a', to: 'b', prefix: 'a', limit: 3 }],
  },
};

const lab = { readAction, readSetup, recordSeed, searchHarm };
const ofLab: typeof ofMachines = {
  readAction: { right: [{ kind: 'part', side: ['n1'] }] },
  readSetup: { right: [{ seed: 1, members: 2, latencyMs: [1, 2] }] },
  recordSeed: { right: [3, 'two-votes'] },
  searchHarm: { right: ['two-votes', 1, 2] },
};

const harness = () => Promise.reject(new Error('no place'));

/** A cluster that has no members, and cannot get any. */
class NoCluster {
  readonly members: readonly never[] = [];
  readonly heal = failing;
  readonly join = failing;
  readonly partition = failing;
  readonly untilConverged = failing;
  readonly untilLeader = failing;
}

/** A clock that never advances, so clients never send a request. */
class NoTime {
  readonly now = (): number => 0;
  readonly pause = (): Promise<never> => new Promise(() => undefined);
}

const random = { below: () => 0 };
const faults = { seed: 1, durationMs: 5, faults: ['signaling gone'], pace: new NoTime(), print: () => undefined };
const ofTesting: typeof ofMachines = {
  channelHarness: { right: [() => undefined] },
  checkMachineHistory: { right: [{ machine: counter(), seed: 1, start: { index: 1, state: 0 }, log: [], calls: [] }] },
  keyValueHarness: { right: [createMemoryStore()], isAsync: true },
  linkAcceptance: { right: [harness] },
  openCluster: { right: [{ machine: counter(), members: 1, seed: 1 }], isAsync: true },
  playNemesis: { right: [new NoCluster(), faults], isAsync: true },
  restore: { right: [new NoCluster()], isAsync: true },
  runChaos: { right: [new NoCluster(), faults], isAsync: true },
  runScenario: {
    right: [
      new NoCluster(),
      { fault: 'signaling gone', activity: 'idle' },
      { seed: 1, faultMs: 5, pace: new NoTime() },
    ],
    isAsync: true,
  },
  simulate: {
    right: [
      {
        machine: counter(),
        clients: { count: 1, command: () => ({ add: 1 }) },
        seed: 1,
        members: 1,
        faults: [],
        chaosMs: 50,
        invariant: () => null,
        digest: String,
        shrink: false,
      },
    ],
  },
  startClients: { right: [new NoCluster(), { random, count: 1, pace: new NoTime(), answered: () => undefined }] },
  storageAcceptance: { right: [harness] },
  withSeal: {
    right: [{ timeZone: 'UTC', locale: 'en-US', seed: [1, 2], options: null, index: 3, version: 1 }, () => null],
  },
};

test.each([
  ['machines', machines, ofMachines, []],
  ['testing', testing, ofTesting, ['RaftError']],
])('the table of fuzzed calls covers every function of flotilla/%s', (_, entry, calls, classes) => {
  expect(callsOf({ ...entry }).map(([name]) => name)).toEqual([...classes, ...Object.keys(calls)]);
});

test.each([
  ...Object.entries(ofMachines).map(([name, call]) => [name, machines, call, 200] as const),
  ...Object.entries(ofTesting).map(([name, call]) => [name, testing, call, name === 'simulate' ? 200 : 50] as const),
  // A seed takes a tenth of a second.
  ...Object.entries(ofLab).map(([name, call]) => [name, lab, call, name === 'recordSeed' ? 10 : 200] as const),
])(
  '%s returns a result or throws a RaftError, with any arguments',
  async (name, entry, call, numRuns) => {
    await judgeCall({ ...entry }, name, call, numRuns);
  },
  120_000,
);
