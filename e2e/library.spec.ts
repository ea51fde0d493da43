/** The library in bare pages, over real WebRTC and IndexedDB. */
import { decodeLogCommand, isCommand } from '../src/machine/log/log-command.ts';
import { decodeEntries, decodeJournal, isFencingRecord } from '../src/storage/record-format.ts';
import { expect, test } from './fixtures.ts';
import { type ListMember, openBeside } from './library.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;

/** Reads the term, the vote and the number of commands of the page's only group directly from IndexedDB. */
async function stored({ page }: ListMember): Promise<{ term: number; vote: string | null; commands: number }> {
  const { journal, keys, records } = await page.evaluate(async () => {
    const database = await new Promise<IDBDatabase>((resolve, reject) => {
      const request = indexedDB.open('flotilla-stores');
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(new Error('cannot open'));
    });
    const all = <Value>(request: IDBRequest<Value>): Promise<Value> =>
      new Promise((resolve) => {
        request.onsuccess = () => resolve(request.result);
      });
    const transaction = database.transaction(['hardStates', 'entries']);
    const [hardStates, entryKeys, entryRecords] = await Promise.all([
      all(transaction.objectStore('hardStates').getAll()),
      all(transaction.objectStore('entries').getAllKeys()),
      all(transaction.objectStore('entries').getAll()),
    ]);
    database.close();
    return {
      journal: hardStates.map((record: Uint8Array) => [...record]),
      keys: entryKeys.map((key) => (key as [string, number])[1]),
      records: entryRecords.map((record: Uint8Array) => [...record]),
    };
  });
  const states = journal
    .map((record) => Uint8Array.from(record))
    .filter((record) => !isFencingRecord(record))
    .map(decodeJournal);
  const { term = 0, vote = null } = states.at(-1)?.hardState ?? {};
  const entries = [
    ...records.flatMap((record, i) => decodeEntries(keys[i] ?? 0, Uint8Array.from(record))),
    ...states.flatMap(({ change }) => change.entries),
  ];
  const commands = entries.filter((it) => it.kind === 'command' && isCommand(decodeLogCommand(it.data).payload));
  return { term, vote, commands: commands.length };
}

test('a reloaded tab gets its member id, term and log from IndexedDB, and catches up @smoke', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 3, ...lists() });
  for (const [i, member] of group.members.entries()) expect(await member.propose(`before ${i}`)).toBe(i + 1);
  const leader = await group.untilLeader();
  const [reloaded, other] = group.members.filter((member) => member !== leader) as [ListMember, ListMember];
  await expect.poll(() => reloaded.state()).toEqual(['before 0', 'before 1', 'before 2']);
  const before = (await reloaded.status()).member;
  const disk = await stored(reloaded);
  expect(disk).toMatchObject({ term: before.term, commands: 3 });

  await reloaded.evaluate((of) => of.close());
  expect(await other.propose('while away')).toBe(4);
  const { page } = reloaded;
  await page.reload();
  // At this moment the page has no links, so all of this comes from its own disk.
  const first = await page.evaluate(async () => {
    const opened = await flotilla.openGroup(options);
    const { id, term, members } = opened.status().member;
    const linked = members.filter(({ connected }) => connected).length;
    return { id, term, linked, commands: opened.log(10).map(({ command }) => command) };
  });
  expect(first).toMatchObject({ id: before.id, term: before.term, linked: 1 });
  expect(first.commands.filter((command) => command !== null).slice(0, 3)).toEqual([
    'before 0',
    'before 1',
    'before 2',
  ]);
  expect(await stored(reloaded)).toMatchObject({ term: disk.term, vote: disk.vote });

  await expect.poll(() => reloaded.state()).toEqual(['before 0', 'before 1', 'before 2', 'while away']);
  expect(await reloaded.propose('back')).toBe(5);
  await expect.poll(() => leader.state()).toHaveLength(5);
});

test('large and concurrent commands are replicated intact, and tabs reconnect after a signaling outage @webrtc @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 3, ...lists() });
  const { members } = group;
  const leader = await group.untilLeader();
  const [one, lost] = members.filter((member) => member !== leader) as [ListMember, ListMember];
  let committed = 0;

  await test.step('the machine sees the same type of byte array in every tab', async () => {
    await one.evaluate((of) => of.propose(Uint8Array.of(104, 105)));
    for (const member of members) await expect.poll(() => member.state()).toEqual(['Uint8Array 104,105']);
    committed = 1;
  });

  await test.step('commands of every size are complete', async () => {
    const sizes = [1, 1000, 16_000, 17_000, 64_000, 65_537, 300_000, 900_000];
    const results = await one.evaluate(
      (of, lengths) => Promise.all(lengths.map((length) => of.propose('x'.repeat(length), { timeoutMs: 60_000 }))),
      sizes,
    );
    expect(results).toEqual(sizes.map((_, i) => committed + i + 1));
    const lengths = (of: ListMember) => of.evaluate(({ state }) => state.slice(1).map(({ length }) => length));
    for (const member of members) await expect.poll(() => lengths(member)).toEqual(sizes);
    const tooLarge = one.evaluate((of) => of.propose('x'.repeat(1_100_000)));
    await expect(tooLarge).rejects.toMatchObject({ code: 'TOO_LARGE', outcome: 'not-done' });
    committed += sizes.length;
  });

  /**
   * Returns the first 20 characters of each command, because the full commands are too large to copy out of the page.
   */
  const heads = (of: ListMember) => of.evaluate(({ state }) => state.map((text) => text.slice(0, 20)));

  await test.step('many commands from every tab at once are neither lost nor repeated', async () => {
    const each = 300;
    const results = await Promise.all(
      members.map((member) =>
        member.evaluate(
          (of, [tab, count]) => {
            const text = 'y'.repeat(2000);
            const propose = (n: number) => of.propose(`${tab}:${n}:${text}`, { timeoutMs: 60_000 });
            return Promise.all(Array.from({ length: count }, (_, n) => propose(n)));
          },
          [member.name, each] as const,
        ),
      ),
    );
    expect(new Set(results.flat()).size).toBe(3 * each);
    committed += 3 * each;
    for (const member of members) await expect.poll(async () => (await heads(member)).length).toBe(committed);
    const [first, ...others] = await Promise.all(members.map(heads));
    for (const other of others) expect(other).toEqual(first);
  });

  await test.step('tabs reconnect when the signaling server is back', async () => {
    const down = await group.signaling.down();
    await lost.close();
    await lost.reopen();
    expect(await leader.propose('while it was gone')).toBe(committed + 1);
    expect((await lost.status()).signaling).toBe('connecting');
    await down.undo();
    await expect.poll(async () => (await heads(lost)).slice(committed)).toEqual(['while it was gone']);
    expect(await lost.propose('back')).toBe(committed + 2);
  });
});

test("with `member: 'tab'` each tab is a separate member, and a duplicated tab cannot open the original's store @long", async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 2, isolation: 'none', ...lists({ member: 'tab', tabLinks: false }) });
  const [first, second] = group.members;
  expect(first.group?.memberId).not.toBe(second.group?.memberId);

  // A duplicated tab has a copy of the session storage, but not the lock.
  const slot = (): string | null => sessionStorage.getItem('flotilla.slot');
  const remembered = await first.page.evaluate(slot);
  const duplicate = await openBeside(first);
  const found = await duplicate.evaluate(async (copied) => {
    sessionStorage.setItem('flotilla.slot', copied ?? '');
    return flotilla.listGroups(options);
  }, remembered);
  expect(found).toEqual([]);
  expect(await duplicate.evaluate(slot)).not.toBe(remembered);
  const refused = await duplicate.evaluate(() => flotilla.openGroup(options).then(() => 'opened', refusal));
  expect(refused).toBe('NO_SUCH_GROUP not-done');
});

test('D12 strict durability is requested, and the accepted level is reported', async ({ cluster, lists }) => {
  const {
    members: [alone],
  } = await cluster({ members: 1, ...lists() });
  await alone.propose('x');
  expect((await alone.status()).member.durability).toBe('strict');
  await expect.poll(async () => (await alone.status()).storage?.usage ?? 0).toBeGreaterThan(0);
});
