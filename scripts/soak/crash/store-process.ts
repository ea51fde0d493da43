/**
 * A process that writes the history of a store into LevelDB, several batches at a time, and prints the number of each
 * durable batch, until `store.ts` kills it. Arguments: directory, seed, and the number of batches that the store holds
 * already.
 */
import { writeSync } from 'node:fs';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { group, StoreHistory } from './history.ts';

const [directory = '', seed = '0', done = '0'] = process.argv.slice(2);
const inFlight = 5;

const history = new StoreHistory(Number(seed));
while (history.steps < Number(done)) history.next();

const database = await LevelDatabase.open(directory);
const storage = database.storage(group);
await new Promise((resolve) => storage.load(resolve));

function write(): void {
  const { parts, batch } = history.next();
  const number = history.steps;
  for (const part of parts) {
    storage.stage(part, (error) => {
      if (error !== null) throw error;
    });
  }
  storage.write(batch, (error) => {
    if (error !== null) throw error;
    // Synchronously, since a buffer would be lost when we are killed.
    writeSync(1, `${number}\n`);
    setImmediate(write);
  });
}

for (let i = 0; i < inFlight; i++) write();
