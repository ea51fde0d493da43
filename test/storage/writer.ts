/**
 * A child process for full-disk.real.test.ts. It writes for two groups until LevelDB's log has twice exceeded the file
 * size limit, prints what was acknowledged, and kills itself.
 */
import { writeSync } from 'node:fs';
import type { NodeId } from '../../src/core/types.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { founding, range, Store } from '../../toolkit/testing/acceptance.ts';
import { group, otherGroup } from './fixtures.ts';

const entryBytes = 40_000;
const entries = 100;

const database = await LevelDatabase.open(process.argv[2] ?? '');
const stores = await Promise.all(
  [group, otherGroup].map((id) => Store.open(() => Promise.resolve(database.storage(id)))),
);
let problems = 0;
const look = setInterval(() => {
  if (stores.some(({ storage }) => typeof storage.problem === 'string')) problems++;
}, 1);
await Promise.all(stores.map((store) => store.write(founding)));
for (let index = 1; index <= entries; index++) {
  const hardState = { term: index, vote: 'b' as NodeId, commit: index - 1 };
  await Promise.all(stores.map((store) => store.write({ hardState, entries: range(index, index, index, entryBytes) })));
}
clearInterval(look);
writeSync(1, JSON.stringify({ last: entries, term: entries, problems }));
process.kill(process.pid, 'SIGKILL');
