/** Tests when `untilConverged` gives up, and what it reports. */
import { expect, test } from 'vitest';
import { defineMachine, Table } from '../../../src/index.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { unsealed } from '../../released/unsealed.ts';
import { threeOf } from './members.ts';

/** Returns a machine whose rows hold a value that its module has computed. */
const storing = (outside: unknown) =>
  defineMachine({
    name: 'rounds',
    initial: { rounds: new Table<string, { endsAt: unknown }>() },
    apply: ({ rounds }, id: string) => ({ state: { rounds: rounds.set(id, { endsAt: outside }) }, result: null }),
  });

/** Opens three members, each of which stores its own value. In a sealed group, they would take the author's. */
async function openStoring(ofA: unknown, ofB: unknown, ofC: unknown) {
  const group = await openCluster({ machine: unsealed(storing(ofA)) });
  const [, b, c] = threeOf(group);
  await b.reload({ machine: unsealed(storing(ofB)) });
  await c.reload({ machine: unsealed(storing(ofC)) });
  return group;
}

const counter = { name: 'counter', initial: 0, apply: (n: number, _: null) => ({ state: n + 1, result: null }) };
const first = defineMachine(counter);
const second = defineMachine({ ...counter, version: 2, previous: first });

const failureOf = (wait: Promise<void>): Promise<string> => wait.then(() => 'agreed', String);

test('reports the halt, the first difference and the clock as the cause, long before the timeout', async () => {
  const now = Date.UTC(2030, 0);
  const group = await openStoring(now, now + 1, now + 2);
  await group.advance(3000);
  await threeOf(group)[0].propose('one');
  const start = group.now();
  const failure = await failureOf(group.untilConverged({ timeoutMs: 60_000 }));
  expect(group.now() - start).toBeLessThan(6000);
  expect(failure).toContain('a b c cannot agree');
  expect(failure).toContain("b has halted with DIVERGED: this tab's state diverged");
  expect(failure).toContain('The first difference is at state.rounds.get("one").endsAt:');
  expect(failure).toMatch(/a after entry \d+: 189345600000\d\n/);
  expect(failure).toContain('Likely cause: the reducer reads the clock');
  expect(failure).toContain('b  halted with DIVERGED; follower');
});

test('compares states of the same index when commands have followed the halt', async () => {
  const group = await openStoring(0, 1, 2);
  const [a, b, c] = threeOf(group);
  await group.advance(3000);
  await a.propose('z');
  await group.until('they halt', ({ member }) => member.halted?.code === 'DIVERGED', [b, c]);
  await a.propose('later');
  expect(await failureOf(group.untilConverged())).toContain('state.rounds.get("z").endsAt');
});

test('reports a difference that halts nobody when it times out', async () => {
  const group = await openStoring(0, -0, -0);
  await threeOf(group)[0].propose('one');
  const failure = await failureOf(group.untilConverged({ timeoutMs: 3000 }));
  expect(failure).toMatch(
    /timed out after 3000 ms waiting until a b c agree\n\nThe first difference is at state.rounds/,
  );
});

test('does not call a member that only lags behind different', async () => {
  const group = await openCluster({ machine: first });
  const [a, , c] = threeOf(group);
  await group.isolate(c);
  await a.propose(null);
  expect(await failureOf(group.untilConverged({ timeoutMs: 3000 }))).toMatch(/agree\n\na {2}running/);
});

test("waits for a member that repairs itself from the group's state", async () => {
  const group = await openCluster({ machine: storing('agreed') });
  const [a, , c] = threeOf(group);
  await a.propose('one');
  await group.untilConverged();
  await group.slow(a, c, 1500);
  await group.slow(threeOf(group)[1], c, 1500);
  await c.reload({ machine: storing('replayed') });
  await group.until('c halts', ({ member }) => member.halted?.code === 'DIVERGED', [c]);
  await group.untilConverged();
  expect((await c.state()).rounds.get('one')).toEqual({ endsAt: 'agreed' });
});

test('gives up on an outdated member, unless the test is about to upgrade it', async () => {
  const group = await openCluster({ machine: second });
  const [a, , c] = threeOf(group);
  await a.propose(null);
  await c.reload({ machine: first });
  expect(await failureOf(group.untilConverged())).toMatch(/cannot agree\n\nc has halted with UPGRADE_REQUIRED/);
  const converged = group.untilConverged();
  await group.advance(5000);
  await c.reload({ machine: second });
  await converged;
});

test('gives up on a member that has stopped and is behind', async () => {
  const group = await openCluster({ machine: first });
  const [a, , c] = threeOf(group);
  c.group.close();
  await a.propose(null);
  expect(await failureOf(group.untilConverged())).toMatch(/cannot agree\n\nc has stopped with CLOSED/);
});
