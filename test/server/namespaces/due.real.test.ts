/** Scheduled commands without a writer, on real stores. The server simulation has the faults and the timing. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import { joinByInvite } from '../../../src/host/public-api.ts';
import { type FlotillaServer, postgres } from '../../../src/server/index.ts';
import { backupFolderOf } from '../../../src/server/namespaces/backup-layout.ts';
import { wakeRecordIn } from '../../../src/server/namespaces/due/wake-time.ts';
import { DirectoryStore } from '../../../src/server/stores/directory-store.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { runToEnd, ServerProcess, visitor } from '../../cli/server-process.ts';
import { guardedTimers, timers } from '../../machine/timers.ts';
import { Deployment } from '../cluster/fixture.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { metric, mount, polling } from '../mounted.ts';
import { newSchema, openStore, own, poolFor, usePostgres } from '../stores/postgres/fixture.ts';
import { timerMachine } from './timer-machine.ts';

const database = usePostgres();
const name = 'timer';

function watched() {
  const fired = vi.fn();
  const machine = timerMachine(fired);
  const untilFired = () => expect.poll(() => fired, polling).toHaveBeenCalled();
  return { fired, untilFired, options: { machines: () => machine, closeAfterMs: 1 } };
}

async function schedule(flotilla: FlotillaServer, delayMs: number): Promise<void> {
  await using group = await flotilla.open({ name, machine: timerMachine() });
  await group.propose(delayMs);
}

test.for(['a directory', 'PostgreSQL'])('%s indexes the last wake time of each namespace', async (kind, { skip }) => {
  if (kind === 'PostgreSQL' && !hasPostgres) skip();
  const store = await (kind === 'PostgreSQL'
    ? openStore(database().url(), newSchema())
    : DirectoryStore.open(await LevelDatabase.open(temporaryFolder())));
  onTestFinished(() => store.close());
  const claim = await own(store, name);
  const record = wakeRecordIn(claim.database);
  const ofRoot = wakeRecordIn((await own(store, '')).database);
  await ofRoot.write({ at: 900, stalledAt: 5 });
  await record.write({ at: 'unknown' });
  expect(await store.namesToWake(900)).toEqual([name, '']);
  await record.write({ at: 1000 });
  await record.write({ at: 1000 });
  expect(await store.namesToWake(999)).toEqual(['']);
  await ofRoot.write(null);
  expect(await store.nextWakeAt()).toBe(1000);
  await claim.release('discard');
  expect(await store.nextWakeAt()).toBeNull();
});

test.skipIf(!hasPostgres)(
  'H5 a previous owner cannot change a wake time, and a live one wakes its own namespaces',
  async () => {
    const schema = newSchema();
    const store = await openStore(database().url(), schema);
    const other = await openStore(database().url(), schema);
    const record = wakeRecordIn((await own(store, name)).database);
    await record.write({ at: 1 });
    await record.write({ at: 2 });
    expect(await other.namesToWake(2)).toEqual([]);
    await database().query(`UPDATE ${schema}.flotilla_names SET token = NULL, process = NULL`);
    await expect(record.write({ at: 3 })).rejects.toMatchObject({ code: 'STORAGE_LOST' });
    expect(await other.namesToWake(2)).toEqual([name]);
    expect(await database().query(`SELECT FROM ${schema}.flotilla_records WHERE name = '!wake'`)).toHaveLength(1);
  },
);

test.skipIf(!hasPostgres)('H15 another process applies the command of an owner that has ended', async () => {
  const { untilFired, options } = watched();
  const deployment = await Deployment.open(database());
  const { flotilla } = await deployment.start(watched().options);
  await deployment.start(options);
  await schedule(flotilla, 2000);
  await flotilla.close();
  await untilFired();
});

test('H15 a namespace that hibernates with a reader is woken', async () => {
  const server = await mount({ ...watched().options, hibernateAfterMs: 100 });
  const machine = timerMachine();
  const backend = await server.flotilla.open({ name, machine });
  const host = await visitor();
  const page = await joinByInvite({ machine, invite: backend.readOnlyInvite }, (action) => action(host));
  await backend.propose(12_000);
  backend.close();
  await expect.poll(() => metric(server, 'server_hibernating_names'), polling).toBe(1);
  await expect.poll(() => page.state.fired, polling).toBe(1);
});

test('H15 the command of a restored group waits for its recovery, which is logged', async () => {
  const { fired, untilFired, options } = watched();
  const backup = { directory: temporaryFolder() };
  const { flotilla, log } = await mount({ ...options, backup });
  await schedule(flotilla, 4000);
  const { deleted } = await flotilla.delete({ name });
  fired.mockClear();
  const folder = backupFolderOf(backup.directory, name);
  const files = readdirSync(folder).filter((file) => file.endsWith('.flotilla'));
  await flotilla.restore({ path: join(folder, files.sort().at(-1) ?? '') });
  await expect.poll(() => JSON.stringify(log), polling).toContain('the restored group awaits');
  await flotilla.recover({ id: deleted[0] ?? '' });
  await untilFired();
});

test.skipIf(!hasPostgres)('H15 a wake time moves to PostgreSQL with its directory', async () => {
  const { untilFired, options } = watched();
  const { flotilla, directory } = await mount(watched().options);
  await schedule(flotilla, 2000);
  await flotilla.close();
  const url = database().url();
  const schema = newSchema();
  expect(await runToEnd('--data', directory, '--postgres-schema', schema, '--move-to', url)).toMatchObject({
    status: 0,
  });
  await mount({ ...options, store: postgres(poolFor(url), { schema }) });
  await untilFired();
});

test('C13 after a crash of `flotilla serve`, the next writer applies what is due, before any command of its own', async () => {
  const directory = temporaryFolder();
  const server = await ServerProcess.start(directory);
  const founder = await visitor();
  const quiet = await founder.create(timers, server.signaling);
  const busy = await founder.create(guardedTimers, server.signaling);
  const groups = [quiet, busy];
  await expect.poll(() => groups.every((group) => group.status().server?.isHosted), polling).toBe(true);
  // The server stores the date of the first command that it leads, which the crash must not interrupt.
  await Promise.all(groups.map((group) => group.propose({ id: 'distant', inMs: 3_600_000 })));
  await Promise.all(groups.map((group) => group.propose({ id: 'x', inMs: 3000 })));
  const deadline = Date.now() + 3000;
  const invites = { quiet: quiet.invite, busy: busy.invite };
  await server.end('SIGKILL');
  founder.close();
  await ServerProcess.start(directory, '--port', new URL(server.address).port);
  await expect.poll(() => Date.now(), polling).toBeGreaterThan(deadline);
  const next = await visitor();
  const proposer = await next.join(guardedTimers, invites.busy);
  await proposer.propose({ id: 'own' });
  expect(proposer.state.log).toEqual(['x rang', 'own']);
  const watcher = await next.join(timers, invites.quiet);
  await expect.poll(() => watcher.state.log, polling).toEqual(['x rang']);
});
