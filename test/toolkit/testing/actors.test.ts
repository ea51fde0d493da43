/** Which errors of an action `Actors` excuses. An excuse too many would hide a failed assertion. */
import { expect, test } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { Interruptions } from '../../../toolkit/testing/interruptions.ts';
import { Actors, type ActorsInit } from '../../../toolkit/testing/machine-chaos/actors.ts';

interface Member {
  isAwake: boolean;
  readonly interruptions: Interruptions;
}

/** Runs the last action of a single user, and returns how the run ends. */
async function outcomeOf(act: (member: Member) => unknown, prepare?: (member: Member) => unknown): Promise<string> {
  let now = 0;
  const pause = (milliseconds: number): Promise<void> => {
    now += milliseconds;
    return new Promise((resolve) => setImmediate(resolve));
  };
  const member = { name: 'a', isAwake: true, interruptions: new Interruptions() };
  prepare?.(member);
  const cluster = { members: [member], timeoutMs: 10_000 } as unknown as ActorsInit['cluster'];
  const actors = new Actors({ cluster, act: () => act(member), seed: 1, pace: { now: () => now, pause } });
  return actors.finish().then(() => `${actors.completed} completed; ${actors.leftOut.join()}`, String);
}

const never = (): Promise<never> => new Promise(() => undefined);
const wrong = (): Promise<never> => Promise.reject(new Error('wrong'));

test.each([
  [new RaftError('TIMEOUT', 'late'), 'ended with a RaftError'],
  [new RaftError('INVALID_ARGUMENT', 'wrong'), 'failed: wrong'],
  [new RaftError('NOT_SUPPORTED', 'wrong'), 'failed: wrong'],
  [new Error('wrong'), 'failed: wrong'],
])('judges an action by its error: %#', async (error, expected) => {
  expect(await outcomeOf(() => Promise.reject(error))).toContain(expected);
});

test.each<[string, (member: Member) => unknown]>([
  ['interrupted', ({ interruptions }) => interruptions.begin()],
  ['not awake', (member) => (member.isAwake = false)],
])('excuses a failure, and starts no action, while the page is %s', async (_, stop) => {
  const failing = (member: Member): Promise<never> => {
    stop(member);
    return wrong();
  };
  expect(await outcomeOf(failing)).toContain('1 of 1 actions were interrupted');
  expect(await outcomeOf(wrong, stop)).toBe('0 completed; ');
});

test('fails an action that never ends, unless it was interrupted', async () => {
  expect(await outcomeOf(never)).toContain('has not ended 10000 ms after the last fault');
  const interrupted = ({ interruptions }: Member): Promise<never> =>
    interruptions.during(() => Promise.resolve()).then(never);
  expect(await outcomeOf(interrupted)).toContain('were interrupted');
});
