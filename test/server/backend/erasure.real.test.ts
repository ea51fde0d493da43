/** `users.erase`: what the server's store, newcomers and returning browsers have afterwards. */
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres, TemporaryPostgres } from '../../../scripts/shared/postgres.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { postgres } from '../../../src/server/index.ts';
import { released } from '../../released/released-code.ts';
import { type SignedNote, signedNotesBy } from '../../released/server-groups.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { mount, type Mounted, polling } from '../mounted.ts';
import { board, newBrowser, type Notes, signIn, stopsWith, withAccounts } from '../namespaces/account-fixture.ts';
import { poolFor } from '../stores/postgres/fixture.ts';
import { lenient } from '../../released/lenient.ts';

vi.setConfig({ testTimeout: 90_000 });

const user = 'eve@example.org';
const secret = 'a private note';
const traces = [user, user.toUpperCase(), secret];

/** Each result quotes the previous state, so that the sessions of other users hold the secret too. */
const machine = defineMachine({
  name: 'notes',
  initial: [] as readonly SignedNote[],
  may: 'editor',
  apply: (state, text: string, { author }) => ({
    state: text === 'clear' ? [] : [...state, { by: author.id, text }],
    result: state,
  }),
}) as unknown as typeof board.machine;

const openBoard = ({ flotilla }: Mounted): Promise<Notes> => flotilla.open({ ...board, machine });
const firstCommand = async (group: Notes) => group.commands({ from: 1 }).next();

function tracesIn(records: readonly Buffer[]): readonly string[] {
  const decoded = records.flatMap((record) => [record, Buffer.from(record.toString(), 'base64url')]);
  return traces.filter((trace) => decoded.some((record) => record.includes(trace)));
}

async function tracesInDirectory({ flotilla, directory }: Mounted): Promise<readonly string[]> {
  await flotilla.close();
  const level = new ClassicLevel<Buffer, Buffer>(directory, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  const records = await level.iterator().all();
  await level.close();
  return tracesIn(records.flat());
}

async function leaveTraces(server: Mounted): Promise<Notes> {
  const page = await signIn(server, `owner:${user}`, { machine });
  page.presence.set({ name: user });
  await page.invites.create({ label: `from ${user}` });
  await page.propose(secret);
  // More than the journal holds, so that a packed record has the secret.
  for (let count = 0; count < 70; count++) await page.propose('filler');
  return page;
}

test('P41 leaves no trace in the directory, in an earlier snapshot or in the record of a deleted group', async () => {
  const first = await mount(withAccounts);
  await openBoard(first);
  (await signIn(first, `editor:${user}`, { machine })).close();
  await first.flotilla.delete({ name: board.name });
  const second = await first.restart();
  const before = await openBoard(second);
  (await leaveTraces(second)).close();
  await before.users.erase('another user');
  await before.propose('clear');
  expect(await tracesInDirectory(second)).toEqual(traces);
  const third = await second.restart();
  await (await openBoard(third)).users.erase(user);
  expect(await tracesInDirectory(third)).toEqual([]);
  const fourth = await third.restart();
  await expect(signIn(fourth, `owner:${user}`, { machine })).rejects.toMatchObject({ code: 'REMOVED' });
  await (await openBoard(fourth)).users.readmit(user);
  expect((await signIn(fourth, `reader:${user}`, { machine })).me).toMatchObject({ id: user, role: 'reader' });
});

test.skipIf(!hasPostgres)('P41 leaves no trace in PostgreSQL or in any history, while others write', async () => {
  const cluster = await TemporaryPostgres.create();
  onTestFinished(() => cluster.remove());
  const pool = poolFor(cluster.url());
  const server = await mount({ ...withAccounts, store: postgres(pool) });
  const stored = async () => {
    const { rows } = await pool.query<{ value: Buffer }>('SELECT value FROM flotilla.flotilla_records');
    return tracesIn(rows.map(({ value }) => value));
  };
  const backend = await openBoard(server);
  const page = await leaveTraces(server);
  const database = await newBrowser();
  const absent = await signIn(server, 'editor:ben', { machine, database });
  await absent.propose('clear');
  absent.close();
  const present = await signIn(server, 'owner:ann', { machine });
  await expect(present.users.erase('ben')).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  expect(await stored()).toEqual(traces);

  const erased = vi.fn();
  const erasing = backend.users.erase(user).finally(erased);
  while (erased.mock.calls.length === 0) await present.propose('meanwhile');
  await erasing;
  expect(await stored()).toEqual([]);
  await stopsWith(page, 'REMOVED');
  const newcomer = await signIn(server, 'reader:cat', { machine });
  await expect(firstCommand(newcomer)).rejects.toMatchObject({ code: 'COMPACTED' });
  const returned = await signIn(server, 'editor:ben', { machine, database });
  for (const group of [backend, present, returned]) {
    const outcome = () => firstCommand(group).catch((error: unknown) => error);
    await expect.poll(outcome, polling).toMatchObject({ code: 'COMPACTED' });
  }
});

test('P41 waits for a change feed, which loses no command', async () => {
  const server = await mount(withAccounts);
  const backend = await openBoard(server);
  await backend.propose('first');
  const changes = server.flotilla.changes({ ...board, machine, feed: 'sql', after: null })[Symbol.asyncIterator]();
  await changes.next();
  await backend.propose(secret);
  await expect(backend.users.erase(user, { timeoutMs: 5000 })).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
    message: expect.stringContaining('change feed') as string,
  });
  expect((await changes.next()).value).toMatchObject({ command: secret });
  const next = changes.next();
  await backend.users.erase(user);
  await backend.propose('later');
  expect((await next).value).toMatchObject({ command: 'later' });
  await changes.return?.();
});

test('P40 pages of the previous release apply the erasure, and restore its snapshot', async () => {
  const { flotilla } = await mount(withAccounts);
  const backend = await flotilla.open({ ...board, machine: lenient(signedNotesBy(defineMachine)) });
  const open = async (name: string) => {
    const options = {
      server: flotilla.address(board.name),
      directory: temporaryFolder(),
      token: () => `editor:${name}`,
    };
    const group = await released.openRoom({ ...board, ...options, machine: signedNotesBy(released.defineMachine) });
    onTestFinished(() => group.close());
    return group;
  };
  const page = await open('ann');
  await page.propose('before');
  await backend.users.erase(user);
  await backend.propose('after');
  await (await open('ben')).propose('new');
  for (const group of [page, backend])
    await expect.poll(() => group.state.map(({ text }) => text), polling).toEqual(['before', 'after', 'new']);
});
