/** `flotilla serve --postgres` and `--move-to`. */
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasPostgres, postgresPassword } from '../../../../scripts/shared/postgres.ts';
import { createServer, type ServerGroupInfo, postgres } from '../../../../src/server/index.ts';
import { copyBackups } from '../../backup-copy.ts';
import { list } from '../../../host/tabs.ts';
import { freshDirectory, runToEnd, ServerProcess } from '../../../cli/server-process.ts';
import { createInPage, mount } from '../../mounted.ts';
import { newSchema, openStore, poolFor, usePostgres } from './fixture.ts';

const cluster = usePostgres();

async function expectOutput(status: number, text: string, ...args: readonly string[]): Promise<string> {
  const result = await runToEnd(...args);
  expect(result).toEqual({ status, output: expect.stringContaining(text) as string });
  expect(result.output).not.toContain(postgresPassword);
  return result.output;
}

describe.skipIf(!hasPostgres)('flotilla serve on PostgreSQL', () => {
  test('explains wrong options without showing the password', async () => {
    const url = cluster().url();
    await Promise.all([
      expectOutput(2, 'percent-encoded', '--postgres', `postgres://127.0.0.1:9/${postgresPassword}@127.0.0.1/app`),
      expectOutput(2, 'Create the database', '--postgres', cluster().url('absent')),
      expectOutput(2, 'two stores', '--postgres', url, '--data', freshDirectory()),
      expectOutput(2, 'needs --postgres', '--peer-address', 'http://127.0.0.1:9'),
      expectOutput(2, 'no server has used', '--postgres', url, '--list'),
    ]);
  });

  test('lists, deletes, recovers and restores, with and without a running server', async () => {
    const backups = freshDirectory();
    const schema = newSchema();
    const store = ['--postgres', cluster().url(), '--postgres-schema', schema];
    const options = [
      '--postgres-schema',
      schema,
      '--backup',
      backups,
      '--backup-every',
      '0.0005',
      '--metrics-port',
      '0',
    ];
    const server = await ServerProcess.startOn(cluster().url(), ...options);
    const group = await createInPage(server.address.replace('#', '/g/board#'));
    await group.propose('one');
    const { port } = await server.until(({ event }) => event === 'metrics');
    expect(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).toContain(group.id);
    await expectOutput(0, group.id, ...store, '--list');
    await expectOutput(2, 'quorum', ...store, '--recover', group.id);
    const folder = join(backups, 'names/g-board');
    const backup = (): string | undefined => readdirSync(folder).find((file) => file.endsWith('.flotilla'));
    await expect.poll(backup).toBeDefined();
    const copy = freshDirectory();
    copyBackups(backups, copy);
    const file = join(copy, 'names/g-board', backup() ?? '');
    await expectOutput(0, group.id, ...store, '--delete', 'board');
    await expectOutput(0, group.id, ...store, '--restore', file);
    expect(await server.end('SIGTERM')).toBe(0);
    await expectOutput(2, 'no server is running', ...store, '--recover', group.id);
    await expectOutput(0, group.id, ...store, '--delete', group.id);

    const fresh = ['--postgres-schema', newSchema()];
    await expectOutput(0, '1', '--postgres', cluster().url(), ...fresh, '--restore', copy);
    const listed = await expectOutput(0, group.id, '--postgres', cluster().url(), ...fresh, '--list', '--json');
    expect(JSON.parse(listed) as ServerGroupInfo[]).toMatchObject([{ name: 'board', status: 'restored' }]);
    const restored = await ServerProcess.startOn(cluster().url(), ...fresh);
    expect(restored.address.split('#')[1]).toBe(server.address.split('#')[1]);
  }, 240_000);

  test('moves a directory, so that only one of the two can start wherever the move is interrupted', async () => {
    const url = cluster().url();
    const schema = newSchema();
    const taken = newSchema();
    const copy = freshDirectory();
    const sql = (text: string) => cluster().query(text.replaceAll('@', `${schema}.flotilla_`));
    const open = async (directory?: string) => {
      const store = directory === undefined ? postgres(poolFor(url), { schema }) : { directory };
      return createServer({ store, url: 'ws://127.0.0.1:9', onOpen: () => undefined });
    };
    const { flotilla, directory } = await mount();
    const move = (data = directory, to = schema): string[] => [
      '--data',
      data,
      '--postgres-schema',
      to,
      '--move-to',
      url,
    ];
    const names = ['', 'Board', 'board'];
    for (const name of names) await (await flotilla.open({ name, machine: list })).propose(`in ${name}`);
    await expectOutput(2, 'stop the server first', ...move());
    const key = flotilla.address().split('#')[1];
    await flotilla.close();
    cpSync(directory, copy, { recursive: true });

    await (await openStore(url, taken)).serverKey(() => Promise.resolve({ publicKey: 'other', privateKey: '' }));
    await expectOutput(2, 'belongs to another server', ...move(directory, taken));

    // A copy that differs ends the move before the directory is marked.
    await (await openStore(url, schema)).close();
    await sql(`CREATE FUNCTION @damage() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.value = ''; RETURN NEW; END $$;
      CREATE TRIGGER damage BEFORE INSERT ON @records FOR EACH ROW WHEN (NEW.key = 'host') EXECUTE FUNCTION @damage()`);
    await expectOutput(2, 'differs', ...move());
    await expect(open()).rejects.toThrow('is being moved');
    const meanwhile = await open(directory);
    await (await meanwhile.open({ name: 'board', machine: list })).propose('meanwhile');
    await meanwhile.close();

    // The last step fails, after the directory is marked.
    await sql('DROP TRIGGER damage ON @records; ALTER TABLE @server ADD CONSTRAINT unfinished CHECK (is_moving)');
    await expectOutput(2, 'unfinished', ...move());
    await expect(open()).rejects.toThrow('is being moved');
    await expect(open(directory)).rejects.toThrow('has been moved');
    await sql('ALTER TABLE @server DROP CONSTRAINT unfinished');
    await expectOutput(0, 'already been moved', ...move());
    await expectOutput(2, 'from another copy', ...move(copy));
    await expectOutput(2, 'does not hold that move', ...move(directory, taken));

    expect(await sql('SELECT name FROM @names WHERE is_active')).toEqual([{ name: 'board' }]);
    await using moved = await open();
    expect(moved.address().split('#')[1]).toBe(key);
    expect((await moved.groups()).map(({ name }) => name)).toEqual(names);
    const states = names.map(async (name) => (await moved.open({ name, machine: list })).state);
    expect(await Promise.all(states)).toEqual([['in '], ['in Board'], ['in board', 'meanwhile']]);
  });
});
