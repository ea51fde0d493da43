/** Idle processes on PostgreSQL: what they send to it, and what wakes them. */
import { describe, expect, test } from 'vitest';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import { postgres } from '../../../src/server/index.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { heartbeats, newSchema, openStore, poolFor, usePostgres } from '../stores/postgres/fixture.ts';
import { counter, name } from './application.ts';
import { Deployment, type LocalProcess, metricOf, Relay } from './fixture.ts';

const database = usePostgres();
const patiently = { timeout: 40_000 };

const isPaused = ({ flotilla }: Pick<LocalProcess, 'flotilla'>): boolean =>
  flotilla instanceof NodeServer && flotilla.namespaces.store.cluster?.isPaused === true;

describe.skipIf(!hasPostgres)('an idle server', () => {
  test('H10 sends nothing for probes and sweeps, and is woken by a process without an address', async () => {
    const deployment = await Deployment.open(database());
    const { schema } = deployment;
    const link = await Relay.open(database().port);
    const pool = poolFor(database().url().replace(`:${database().port}/`, `:${link.port}/`));
    const web = await deployment.start({
      store: postgres(pool, { schema }),
      closeAfterMs: 1,
      backup: { directory: temporaryFolder(), everyMs: 1000 },
      onOpen: () => undefined,
    });
    const worker = await deployment.worker();
    (await web.flotilla.open({ name, machine: counter })).close();
    await expect.poll(() => database().query(`SELECT FROM ${schema}.flotilla_processes`), patiently).toEqual([]);
    const sent = link.sent.flat().length;
    expect((await fetch(web.at('/sync/readyz'))).status).toBe(200);
    expect(await metricOf(web, 'groups')).toBe(1);
    await heartbeats(await openStore(database().url(), newSchema()), 3);
    expect(link.sent.flat()).toHaveLength(sent);

    await using group = await worker.flotilla.open({ name, machine: counter });
    expect(await metricOf(web, 'open_groups')).toBe(1);
    expect(await group.propose('delegated')).toBe(1);
  });

  test('H10 expires a group during the pause, and does not pause `onOpen` without an address', async () => {
    const deployment = await Deployment.open(database());
    const worker = await deployment.worker({ onOpen: () => undefined });
    const web = await deployment.start({ closeAfterMs: 1, forgetAfterMs: 10_000 });
    (await web.flotilla.open({ name, machine: counter })).close();
    await expect.poll(() => isPaused(web), patiently).toBe(true);
    await expect.poll(() => isPaused(worker) || metricOf(web, 'groups'), patiently).toBe(0);
  });
});
