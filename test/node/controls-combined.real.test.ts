/** The optional controls work together, through the public API, in real time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createGroup, joinGroup, type Logger } from '../../src/node/index.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { createTransport, type CustomTransport } from '../../src/transport/custom/index.ts';
import { bytes, LedgerFile, ledgerOn, text } from '../features/persistent-machine/ledger.ts';
import { numbered } from '../features/persistent-machine/members.ts';
import { guarded } from '../server/backend/backend-machines.ts';
import { mount, polling } from '../server/mounted.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';

const patient = { timeoutMs: 60_000 };
const controls = {
  timing: { heartbeatIntervalMs: 100, electionTimeoutMs: 2000 },
  snapshots: { threshold: 8, trailingEntries: 0, retain: 3 },
  compression: true,
  outbox: true,
  iceServers: [],
};

function recorder(): { readonly logger: Logger; readonly lines: string[] } {
  const lines: string[] = [];
  const record = (fields: object): void => void lines.push(JSON.stringify(fields));
  return { logger: { debug: record, info: record, warn: record, error: record }, lines };
}

function closedAfterTest<Open extends { close(): Promise<void> | void }>(open: Open): Open {
  onTestFinished(() => open.close());
  return open;
}

test('persistent machines with a minimum durability survive a restart of their server and of a member', async () => {
  const { logger, lines } = recorder();
  const first = await mount({ logger, timing: { heartbeatIntervalMs: 500, electionTimeoutMs: 3000 } });
  const name = 'ledger';
  const backend = await first.flotilla.open({ name, machine: ledgerOn(new LedgerFile()), minDurableCopies: 2 });
  const { invite } = backend;
  await expect(backend.propose(bytes('alone'), { timeoutMs: 300 })).rejects.toMatchObject({ outcome: 'not-done' });

  const file = new LedgerFile();
  const directory = temporaryFolder();
  const options = { ...controls, logger, invite, directory, machine: ledgerOn(file) };
  const member = await joinGroup(options);
  const items = numbered(30).map((item) => `secret ${item}`);
  for (const item of items) await backend.propose(bytes(item), patient);
  await member.barrier(patient);
  expect(await member.snapshot(patient)).toBeGreaterThan(items.length);
  member.close();

  const { flotilla } = await first.restart();
  file.calls = [];
  const reopened = closedAfterTest(await joinGroup(options));
  const last = reopened.propose(bytes('last'), patient);
  expect(text(await last)).toBe('31');
  expect(file.calls.filter((call) => !call.startsWith('snapshot'))).toEqual(['apply last']);
  expect(reopened.minDurableCopies).toBe(2);

  const lateFile = new LedgerFile();
  const late = closedAfterTest(
    await joinGroup({ ...options, directory: temporaryFolder(), machine: ledgerOn(lateFile) }),
  );
  await late.waitFor(last.index ?? expect.fail(), patient);
  expect(lateFile.contents.items).toEqual([...items, 'last']);
  const { value } = await (await flotilla.open({ name, machine: ledgerOn(new LedgerFile()) })).read();
  expect(value).toEqual([...items, 'last']);
  expect(lines.join()).toContain('storage.snapshot-taken');
  expect(lines.join()).not.toContain('secret');
});

test('an access-controlled group with a minimum durability runs on custom storage and a custom transport', async () => {
  const hub = createTransport();
  const connect = (): CustomTransport => {
    const transport = createTransport();
    const near = transport.addChannel({ send: (message) => far.receive(message) });
    const far = hub.addChannel({ send: (message) => near.receive(message) });
    onTestFinished(() => [near, far].forEach((channel) => channel.close()));
    return transport;
  };
  const optionsOn = async (name: string) => {
    const store = { ...createMemoryStore(), isInMemory: false };
    const database = closedAfterTest(await openDatabase({ name, store }));
    return { ...controls, machine: guarded, database, transport: connect() };
  };
  const owner = closedAfterTest(await createGroup({ ...(await optionsOn('owner')), minDurableCopies: 2 }));
  const waiting = owner.propose('first', patient);
  await vi.waitFor(() => expect(owner.status().cause).toMatchObject({ kind: 'too-few-copies', available: 1 }), polling);

  const invite = await owner.invites.create({ role: 'editor' });
  const editor = closedAfterTest(await joinGroup({ ...(await optionsOn('editor')), invite }));
  expect(await waiting).toBe(1);
  await expect(editor.setMinDurableCopies(1, patient)).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  for (const item of numbered(30)) await editor.propose(item, patient);
  for (const group of [owner, editor]) await group.snapshot(patient);

  const late = closedAfterTest(await joinGroup({ ...(await optionsOn('late')), invite }));
  expect(await late.propose('last', patient)).toBe(32);
  expect(late.state).toEqual(['first', ...numbered(30), 'last']);
  expect(late.metrics().counters.snapshotsInstalled).toBeGreaterThan(0);
  expect(late.minDurableCopies).toBe(2);
});
