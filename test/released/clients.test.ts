/** Today's code opens the checkpoint, the key-value store and the gzipped export of release 0.3.0. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine, definePersistentMachine, type GroupId, type MachineDefinition } from '../../src/index.ts';
import { importStore, LevelDatabase, openNodeHost } from '../../src/node/index.ts';
import type { Database } from '../../src/storage/key-value/index.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract } from './archives.ts';
import { clientNotes, made } from './backend-groups.ts';
import { Journal } from './journal.ts';
import { openKeyValues } from './key-value-stores.ts';
import { notesBy } from './server-groups.ts';

const notes = notesBy(defineMachine);

function extractClients(): string {
  const directory = temporaryFolder();
  extract('c185246a', 'clients.br', directory);
  return directory;
}

/** Opens a stored group. The database is closed after the test. */
async function openStored<State, Command, Result>(
  database: Database,
  machine: MachineDefinition<State, Command, Result>,
  id: GroupId,
) {
  const host = await openNodeHost({ database });
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  const record = (await host.groups()).find(({ group }) => group === id);
  if (record === undefined) throw new Error(`there is no group ${id}`);
  return host.open(machine, record);
}

/** Opens the group `journal`, writes to it, and returns what has changed the machine's state. */
async function continueJournal(directory: string): Promise<readonly string[]> {
  const journal = new Journal(join(directory, 'journal.json'));
  const machine = definePersistentMachine({
    name: 'journal',
    open: () => journal,
    create: () => new Journal(),
    isStorageError: () => true,
  });
  const group = await openStored(await LevelDatabase.open(join(directory, 'journal')), machine, made.clients.journal);
  expect([...(await group.propose(new TextEncoder().encode('today')))]).toEqual([clientNotes.length + 1]);
  expect(group.state).toEqual([...clientNotes, 'today']);
  return journal.changes;
}

test('a persistent machine resumes from its checkpoint, and applies no command again', async () => {
  expect(await continueJournal(extractClients())).toEqual(['today']);
});

test('a persistent machine without its database is rebuilt from the snapshot and the log', async () => {
  const directory = extractClients();
  rmSync(join(directory, 'journal.json'));
  expect(await continueJournal(directory)).toEqual(['restore', ...clientNotes.slice(5), 'today']);
});

test('a key-value store opens with its group', async () => {
  const database = await openKeyValues('c185246a', 'clients.br', 'key-values.msgpack');
  const group = await openStored(database, notes, made.clients.keyValue);
  expect(await group.propose('today')).toBe(clientNotes.length + 1);
  expect(group.state).toEqual([...clientNotes, 'today']);
});

test('a gzipped export is restored with its minimum durability', async () => {
  const file = new Blob([readFileSync(join(extractClients(), 'export.flotilla.gz'))]);
  const database = await LevelDatabase.open(temporaryFolder());
  const record = await importStore(database, file, 'group');
  const group = await openStored(database, notes, record.group);
  expect(await group.propose('today')).toBe(clientNotes.length + 1);
  expect([group.minDurableCopies, group.state]).toEqual([1, [...clientNotes, 'today']]);
});
