/** A newcomer that has had to run the log withholds it, and discards it once an author confirms its state (K28). */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../src/index.ts';
import { openCluster, type VirtualClusterOptions, type VirtualMember } from '../../toolkit/testing/index.ts';
import { collectWarnings } from '../warnings.ts';
import { storedTexts } from './stored-texts.ts';

type Member = VirtualMember<string[], string, null>;

const notes = (more: { readonly removes?: boolean; readonly may?: 'editor' } = {}) =>
  defineMachine({
    name: 'notes',
    initial: [] as string[],
    ...({ may: more.may } as object),
    apply(list: string[], note: string) {
      const isRemoval = note.startsWith('-') && more.removes !== false;
      return { state: isRemoval ? list.filter((one) => one !== note.slice(1)) : [...list, note], result: null };
    },
  });

const secret = '<secret>';

/** Ann deletes a note, and vanishes before the server has her state. */
async function leftAlone(options: Partial<VirtualClusterOptions<string[], string, null>> = {}) {
  const cluster = await openCluster({ machine: notes(), members: 1, hosted: true, ...options });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail()] = cluster.members;
  for (const note of ['first', secret, `-${secret}`]) await ann.propose(note);
  await cluster.advance(4000);
  await ann.crash();
  await cluster.advance(10_000);
  return { cluster, ann };
}

const stores = async ({ group }: Member): Promise<boolean> => (await storedTexts(group, [secret])).length > 0;

const firstCommand = ({ group }: Member): Promise<unknown> =>
  group
    .commands({ from: 1 })
    .next()
    .then(
      ({ value }) => (value as { command: string }).command,
      (error: unknown) => (error as { code: string }).code,
    );

test.each([undefined, 'editor'] as const)('K28 a newcomer discards the log (may: %s)', async (may) => {
  const { cluster } = await leftAlone({ machine: notes(may && { may }) });
  const ben = await cluster.join();
  expect(ben.group.metrics().counters.snapshotsInstalled).toBe(0);
  expect(await firstCommand(ben)).toBe('COMPACTED');
  const later = ben.group.commands();
  await cluster.advance(2000);
  expect(await stores(ben)).toBe(false);
  await ben.propose('second');
  expect((await later.next()).value).toMatchObject({ command: 'second' });
  await ben.reload();
  expect(ben.group.state).toEqual(['first', 'second']);
});

test('K28 a newcomer whose state the receipt contradicts keeps the log, until its rules match', async () => {
  collectWarnings();
  const { cluster } = await leftAlone();
  await cluster.join({ machine: notes({ removes: false }) }).catch(() => undefined);
  const [, ben = expect.fail()] = cluster.members;
  await cluster.advance(15_000);
  expect([ben.group.status().member.halted?.code, await stores(ben)]).toEqual(['DIVERGED', true]);
  await ben.reload({ machine: notes() });
  expect(await firstCommand(ben)).toBe('COMPACTED');
  await cluster.advance(2000);
  expect([ben.group.state, await stores(ben)]).toEqual([['first'], false]);
});

test("K28 neither a newcomer's own receipt nor a stand-in's lets it discard the log", async () => {
  const cluster = await openCluster({ machine: notes(), members: 1, hosted: true });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail()] = cluster.members;
  await ann.propose('first');
  await cluster.advance(3000);
  // Her page sends no receipt for these commands, like one of a release without receipts.
  const { receipts } = ann.group.control.replica().member.components;
  receipts.sender.advance = () => undefined;
  for (const note of [secret, `-${secret}`]) await ann.propose(note);
  await ann.crash();
  await cluster.advance(10_000);

  const ben = await cluster.join();
  const cleo = await cluster.join();
  await cluster.advance(8000);
  expect(ben.group.control.replica().member.components.receipts.check.matched?.sender).toBe('stand-in');
  expect([await stores(ben), await stores(cleo)]).toEqual([true, true]);
  await ben.propose('by Ben');
  await cluster.advance(12_000);
  await ben.reload();
  expect([await stores(ben), await firstCommand(ben)]).toEqual([true, 'COMPACTED']);
  await cleo.propose('by Cleo');
  await cluster.advance(8000);
  expect(await stores(ben)).toBe(false);
});

test('K28 a newcomer with `newcomersSkipLog: false` lists and keeps the log', async () => {
  const { cluster } = await leftAlone({ snapshots: { newcomersSkipLog: false } });
  const ben = await cluster.join();
  await cluster.advance(12_000);
  expect([await stores(ben), await firstCommand(ben)]).toEqual([true, 'first']);
});

test("K28 a newcomer's history has no state from before an upgrade that it has replayed", async () => {
  const next = defineMachine({
    name: 'notes',
    version: 2,
    previous: notes(),
    initial: [] as string[],
    migrate: (list) => list.filter((note) => note !== secret),
    apply: (list: string[], note: string) => ({ state: [...list, note], result: null }),
  });
  const cluster = await openCluster({ machine: notes(), members: 1, hosted: true, history: true });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail()] = cluster.members;
  await ann.propose(secret);
  await ann.reload({ machine: next });
  await cluster.wait(ann.group.upgrade());
  await ann.propose('first');
  await cluster.advance(4000);
  await ann.crash();
  await cluster.advance(10_000);
  const { group } = await cluster.join({ machine: next });
  await cluster.advance(5000);
  expect((await cluster.wait(group.history.list())).map(({ version }) => version)).toEqual([2]);
});

test('K28 a returning member lists and keeps the commands that it has missed', async () => {
  const cluster = await openCluster({ machine: notes(), members: 2, hosted: true });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail(), ben = expect.fail()] = cluster.members;
  await ben.close();
  for (const note of ['first', secret, `-${secret}`]) await ann.propose(note);
  await ben.reopen();
  await cluster.advance(12_000);
  expect([await stores(ben), await firstCommand(ben)]).toEqual([true, 'first']);
});
