/** `createServer` with `store: postgres(pool)`. */
import { describe, expect, test } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import { postgres } from '../../../../src/server/index.ts';
import { list } from '../../../host/tabs.ts';
import { mount } from '../../mounted.ts';
import { newSchema, poolFor, usePostgres } from './fixture.ts';

const cluster = usePostgres();

describe.skipIf(!hasPostgres)('a server on PostgreSQL', () => {
  test('keeps its key and its groups across a restart, while the only connection of the pool is in use', async () => {
    const pool = poolFor(cluster().url(), { max: 1 });
    const busy = await pool.connect();
    try {
      const before = await mount({ store: postgres(pool, { schema: newSchema() }) });
      const address = before.flotilla.address('board');
      const group = await before.flotilla.open({ name: 'board', machine: list });
      await group.propose('one');
      const { flotilla, log } = await before.restart();
      expect(flotilla.address('board')).toBe(address);
      expect(await flotilla.groups()).toMatchObject([{ name: 'board', id: group.id }]);
      expect((await flotilla.open({ name: 'board', machine: list })).state).toEqual(['one']);
      expect([...before.log, ...log]).toEqual([]);
    } finally {
      busy.release();
    }
    expect((await pool.query('SELECT 1 AS one')).rows).toEqual([{ one: 1 }]);
  });
});
