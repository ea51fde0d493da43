/** The PostgreSQL store if connections open slowly, or never. */
import { describe, expect, test } from 'vitest';
import { hasPostgres, postgresPassword } from '../../../../scripts/shared/postgres.ts';
import { heartbeats, newSchema, openStore, own, poolFor, Relay, usePostgres, writeNote } from './fixture.ts';

const cluster = usePostgres();
const neverMs = 3_600_000;

describe.skipIf(!hasPostgres)('connecting to PostgreSQL', () => {
  test('may take longer than a statement, at the start and later', async () => {
    const relay = await Relay.open(cluster());
    const log: string[] = [];
    relay.delayMs = () => 5500;
    const store = await openStore(relay.url, newSchema(), { log });
    const claim = await own(store, 'board');
    relay.cut();
    await writeNote(claim, 'after');
    await heartbeats(store, 2);
    expect(log.at(-1) ?? 'resolved').toContain('resolved');
    expect(claim.lost.aborted).toBe(false);
  });

  test("ends at the pool's time limit", async () => {
    const relay = await Relay.open(cluster());
    relay.delayMs = () => neverMs;
    const pool = poolFor(relay.url, { connectionTimeoutMillis: 500 });
    await expect(openStore(pool, 'a')).rejects.toThrow('no response for 0.5 s');
  });

  test('keeps the claims although attempts hang', async () => {
    const relay = await Relay.open(cluster());
    const store = await openStore(relay.url, newSchema());
    const claim = await own(store, 'board');
    const delays = [neverMs, neverMs];
    relay.delayMs = () => delays.pop() ?? 0;
    relay.cut();
    await heartbeats(store, 3);
    expect([delays, claim.lost.aborted]).toEqual([[], false]);
    await writeNote(claim, 'after');
  });

  test.each([
    ['ALTER ROLE @ NOLOGIN', 'Check the user, `sslmode`'],
    ['ALTER ROLE @ CONNECTION LIMIT 0', 'use a pooler'],
    ['REVOKE CONNECT ON DATABASE template1 FROM PUBLIC', 'needs CONNECT'],
  ])('explains a refusal after %s', async (change, advice) => {
    const role = `role_${newSchema()}`;
    await cluster().query(`CREATE ROLE ${role} LOGIN PASSWORD '${postgresPassword}'; ${change.replace('@', role)}`);
    await expect(openStore(cluster().url('template1').replace('//postgres', `//${role}`), 'a')).rejects.toThrow(advice);
  });
});
