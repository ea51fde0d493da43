/** What a merge reports after a rollback, and how an operator drops one history instead (docs/guides/recovery.md). */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { exportStore, type RaftError } from '../../../../src/index.ts';
import { mount, type Mounted, polling } from '../../mounted.ts';
import { board, newBrowser, type Notes, signIn, stopsWith, withAccounts } from '../../namespaces/account-fixture.ts';
import { temporaryFolder } from '../fixture.ts';

vi.setConfig({ testTimeout: 180_000 });

const options = { ...withAccounts, keepVote: true };
const textsOf = ({ state }: Notes): string[] => state.map(({ text }) => text);
const idsIn = ({ log }: Mounted, kind: 'rerun' | 'lost'): string[] =>
  log
    .filter(({ subject }) => subject.startsWith(`${kind} commands`))
    .flatMap(({ problem }) => problem?.match(/\S+#\S+/g) ?? []);
const conflictOf = (page: Notes): Promise<RaftError> => new Promise((resolve) => page.on('conflict', resolve));

/** Writes in a new browser, and closes the page. */
async function visit(server: Mounted, user: string, ...texts: string[]) {
  const database = await newBrowser();
  const open = (at: Mounted): Promise<Notes> => signIn(at, `editor:${user}`, { database, iceTransportPolicy: 'relay' });
  const page = await open(server);
  for (const text of texts) await page.propose(text);
  page.close();
  const rejoin = async (at: Mounted): Promise<Notes> => {
    await stopsWith(await open(at), 'RECOVERED');
    return open(at);
  };
  return { database, open, rejoin };
}

/** Ann writes before a rollback, and Ben and Cy after it. Then Ann's page reveals the rollback. */
async function fork(backup?: { directory: string }) {
  let server = await mount(options);
  const { id } = await server.flotilla.open(board);
  await server.flotilla.close();
  const directory = temporaryFolder();
  cpSync(server.directory, directory, { recursive: true });
  server = await server.restart();
  const ann = await visit(server, 'ann', 'before');
  server = await server.restart({ ...options, store: { directory }, ...(backup && { backup }) });
  const ben = await visit(server, 'ben', 'one', 'two');
  const cy = await visit(server, 'cy', 'three');
  const page = await ann.open(server);
  await expect.poll(() => page.status().server?.problem ?? '', polling).toContain('rolled back');
  return { server, id, page, ann, ben, cy };
}

test('I13 a merge names its commands to the operator, and once to each proposer, also after a lost disk', async () => {
  const backup = { directory: temporaryFolder() };
  const { server, id, ben, cy } = await fork(backup);
  const report = await server.flotilla.recover({ id });
  const ids = idsIn(server, 'rerun');
  expect(ids).toEqual([expect.stringMatching(/#1-2$/), expect.stringMatching(/#1$/)]);
  expect(report).toContain(ids.join(' '));

  const page = await ben.rejoin(server);
  expect(await conflictOf(page)).toMatchObject({ code: 'RECOVERED', cause: [], rerun: [ids[0]] });
  expect(textsOf(page)).toEqual(['before', 'one', 'two', 'three']);
  expect(page.status().conflicts).toEqual([]);
  await page.barrier();
  page.close();
  const reloaded = await ben.open(server);
  const repeated = vi.fn();
  reloaded.on('conflict', repeated);
  await reloaded.propose('next');
  await reloaded.barrier();
  expect(repeated).not.toHaveBeenCalled();
  reloaded.close();

  const restored = await server.restart({ ...options, backup, store: { directory: temporaryFolder() } });
  await restored.flotilla.restore({ path: backup.directory });
  await (await restored.flotilla.open(board)).propose('restored', { timeoutMs: 90_000 });
  expect((await conflictOf(await cy.rejoin(restored))).rerun).toEqual([ids[1]]);
});

test('I13 a proposer that catches up by snapshot receives its ids', async () => {
  const { server, id, ben } = await fork();
  await server.flotilla.recover({ id });
  // An erasure compacts the whole log.
  await (await server.flotilla.open(board)).users.erase('cy', { timeoutMs: 90_000 });
  const page = await ben.rejoin(server);
  expect((await conflictOf(page)).rerun).toEqual(idsIn(server, 'rerun').slice(0, 1));
  await expect(page.commands({ from: 1 })[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'COMPACTED' });
});

test.each(['browser', 'server'])("a restore keeps only the %s's history, and runs nothing again", async (side) => {
  const { server, id, page, ann, ben } = await fork();
  const path = join(temporaryFolder(), 'kept.flotilla');
  const file = await exportStore(ann.database, id);
  writeFileSync(path, new Uint8Array(await file.arrayBuffer()));
  const { report } = await server.flotilla.restore({ path });
  const [, previous = ''] = /The previous state is in (\S+)\. /.exec(report) ?? [];
  if (side === 'server') await server.flotilla.restore({ path: previous });
  await stopsWith(page, 'RECOVERED');

  const histories = [['before'], ['one', 'two', 'three']];
  const [kept = [], dropped = []] = side === 'server' ? histories.toReversed() : histories;
  const loser = await (side === 'server' ? ann.open(server) : ben.rejoin(server));
  expect((await conflictOf(loser)).cause).toContainEqual(expect.objectContaining({ command: dropped[0] }));
  await loser.propose('next');
  expect(textsOf(loser)).toEqual([...kept, 'next']);
  expect(idsIn(server, 'lost')).not.toEqual([]);
  expect(idsIn(server, 'rerun')).toEqual([]);
});
