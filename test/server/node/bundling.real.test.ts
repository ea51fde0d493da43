/** A backend that is bundled into one file, without the optional native packages. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { newSchema, usePostgres } from '../stores/postgres/fixture.ts';

const database = usePostgres();

const contents = `
  import pg from 'pg';
  import { counter, name } from './test/server/cluster/application.ts';
  import { createServer, postgres } from './src/server/index.ts';
  export * from './src/node/index.ts';

  const [connectionString, schema] = process.argv.slice(2);
  const pool = new pg.Pool({ connectionString });
  createServer({ store: postgres(pool, { schema }) }).then(async (flotilla) => {
    const group = await flotilla.open({ name, machine: counter });
    console.log('%s', await group.propose('one'), await createServer().catch(({ code }) => code));
    await flotilla.close();
    await pool.end();
  });`;

describe.runIf(hasPostgres)('esbuild', () => {
  test('bundles a backend on PostgreSQL, which then runs without any package', async () => {
    const cwd = temporaryFolder();
    const outfile = join(cwd, 'backend.cjs');
    const alias = { 'classic-level': 'not-installed', 'node-datachannel': 'not-installed' };
    const stdin = { contents, resolveDir: '.' };
    await build({ stdin, outfile, alias, bundle: true, platform: 'node', target: 'node26' });
    const { stdout } = await promisify(execFile)(process.execPath, [outfile, database().url(), newSchema()], { cwd });
    expect(stdout).toBe('1 NOT_SUPPORTED\n');
  });
});
