import { expect, test } from 'vitest';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { Recorder } from '../../../toolkit/playwright/pages/recorder.ts';

const node = 'a' as NodeId;
const event = (name: 'BecomeFollower' | 'BecomeCandidate' | 'BecomeLeader'): TraceEvent => ({
  name,
  node,
  role: 'follower',
  state: { term: 1, vote: null, commit: 0 },
  last: 0,
  conf: [[node], []],
  learners: [],
  leader: null,
  timer: null,
});

test('a page sends its events once a second, and a won election at once', async () => {
  let now = 5000;
  let sent = 0;
  const recorder = new Recorder(
    () => now,
    ({ next }) => (sent = next),
  );
  const sentAfter = async (ms: number, added: TraceEvent): Promise<number> => {
    now += ms;
    recorder.add(added);
    await Promise.resolve();
    return sent;
  };
  expect(await sentAfter(0, event('BecomeFollower'))).toBe(1);
  expect(await sentAfter(10, event('BecomeCandidate'))).toBe(1);
  expect(await sentAfter(10, event('BecomeLeader'))).toBe(3);
  expect(await sentAfter(999, event('BecomeFollower'))).toBe(3);
  expect(await sentAfter(1, event('BecomeCandidate'))).toBe(5);
});
