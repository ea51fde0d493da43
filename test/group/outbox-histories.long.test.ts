/**
 * Linearizability of the histories of `Group` clients with outboxes, and a test of the checker itself.
 * `histories.long.test.ts` covers clients without outboxes.
 */
import { expect, test } from 'vitest';
import type { Service } from '../../toolkit/testing/history-clients.ts';
import { examine, seeds, Total } from './examination.ts';

test('C1 C2 histories with outboxes are linearizable, and persisted commands complete in proposal order', async () => {
  const total = new Total();
  for (const seed of seeds(16)) {
    const examination = await examine(seed, { outbox: true });
    const { clients, troubled } = examination;
    expect(clients.verdict(), `seed ${seed}`).toBeNull();
    const open = clients.history.filter(({ id = 0, returned }) => returned === null && troubled.kept.has(id));
    expect(open, `seed ${seed}`).toEqual([]);
    for (const [key, value] of Object.entries(troubled.values)) {
      if (!Array.isArray(value)) continue;
      for (const name of troubled.names) {
        const own = (value as number[]).filter((id) => troubled.proposedAt.get(id) === name);
        expect(own, `seed ${seed}, ${key}, what ${name} has proposed`).toEqual(own.toSorted((a, b) => a - b));
      }
    }
    total.add(examination);
  }
  expect(total.done).toBeGreaterThan(640);
  expect(total.notDone).toBeGreaterThan(64);
  expect(total.expired).toBeGreaterThan(32);
  expect(total.kept).toBeGreaterThan(80);
  expect(total.learned).toBeGreaterThan(80);
  expect(total.restarts).toBeGreaterThan(64);
  expect(total.changes).toBeGreaterThan(16);
}, 180_000);

test('C1 the checker detects a client that proposes a command again after an unknown outcome', async () => {
  const again = ({ write: once, read: look }: Service): Service => ({
    read: look,
    async write(command, limits) {
      const answer = await once(command, { ...limits, waitsOn: false });
      return answer.kind === 'unknown' ? once(command, { ...limits, timeoutMs: 20_000, abortMs: null }) : answer;
    },
  });
  for (let seed = 1; seed <= 10; seed++) {
    const { clients } = await examine(seed, { service: again });
    if (clients.verdict() !== null) return;
  }
  throw new Error('nothing was noticed');
}, 60_000);
