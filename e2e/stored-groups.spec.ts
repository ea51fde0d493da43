/** Whole groups in real tabs, and faults of their stores: stolen locks, full disks, and backups. */
import { randomBytes } from 'node:crypto';
import type { StoreReport } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import { type ListMember, openBeside, reopen } from './library.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

/** Returns the slot number of the store that the tab uses. */
const slot = ({ page }: ListMember): Promise<string | null> =>
  page.evaluate(() => sessionStorage.getItem('flotilla.slot'));

/** Exports a member's store, and returns the bytes of the file. */
const backUp = (member: ListMember): Promise<Uint8Array<ArrayBuffer>> =>
  member.evaluate(async ({ memberId }) => {
    const report = (await flotilla.inspectStorage()).find(({ record }) => record.member === memberId);
    if (report === undefined) throw new Error('nothing is stored');
    return new Uint8Array(await (await flotilla.exportStore(report.database, report.record.group)).arrayBuffer());
  });

const lookInto = ({ page }: ListMember, file: Uint8Array<ArrayBuffer>): Promise<StoreReport> =>
  page.evaluate((bytes) => flotilla.inspectStoreFile(new Blob([bytes])), file);

test('an exported store can be inspected and imported in another browser after the original site data is cleared @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 1, isolation: 'browser', ...lists() });
  const [first] = group.members;
  for (const command of ['one', 'two', 'three']) await first.propose(command);
  // The commit index is persisted lazily. The first entry and the three of the seal precede the commands.
  await expect.poll(async () => (await lookInto(first, await backUp(first))).hardState?.commit).toBe(7);
  const file = await backUp(first);
  const session = await first.page.context().newCDPSession(first.page);
  const { origin } = new URL(first.page.url());
  await session.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' });
  await expect(first.propose('too late')).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  expect(await first.page.evaluate(() => flotilla.listGroups())).toEqual([]);

  const elsewhere = await group.join({
    enter: (page) =>
      page.evaluate(async (bytes) => {
        const { id } = await flotilla.importStore(new Blob([bytes]), { as: 'group' });
        await flotilla.openGroup({ ...options, id });
      }, file),
  });
  const report = await lookInto(elsewhere, file);
  expect(report).toMatchObject({ record: { member: first.group?.memberId }, log: { last: 7 }, problems: [] });
  expect(JSON.stringify(report)).not.toContain('access');
  await expect.poll(() => elsewhere.state()).toEqual(['one', 'two', 'three']);
  expect(await elsewhere.propose('four')).toBe(4);
  expect((await elsewhere.status()).member.durability).toBe('strict');
  // From now on it is an ordinary member.
  elsewhere.entry = { enter: reopen };
  await elsewhere.reload();
  await expect.poll(() => elsewhere.state()).toEqual(['one', 'two', 'three', 'four']);
});

test('D9 a member restored from a backup gets a new id and no vote while the original is in the group @long', async ({
  cluster,
  lists,
}) => {
  // Without the autopilot, no member is promoted automatically.
  const group = await cluster({ members: 1, ...lists({ autopilot: false }) });
  const [leader] = group.members;
  const original = await group.join();
  await leader.promote(original);
  await leader.propose('x');
  const file = await backUp(original);
  const restore = original.evaluate((_, bytes) => flotilla.importStore(new Blob([bytes]), { as: 'member' }), file);
  await expect(restore).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not-done' });

  const copy = await group.join({
    enter: (page) =>
      page.evaluate(async (bytes) => {
        await flotilla.importStore(new Blob([bytes]), { as: 'member' });
        await flotilla.openGroup(options);
      }, file),
  });
  expect(new Set(group.members.map((member) => member.group?.memberId)).size).toBe(3);
  expect(await original.propose('y')).toBe(2);
  // The leader of the two voters crashes. The restored copy must not give the remaining voter a quorum.
  await leader.crash();
  await expect(original.propose('alone', { timeoutMs: 8000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect((await copy.status()).member).toMatchObject({ role: 'follower', leader: null });
});

/** Steals the lock of a tab's store, as only a developer at the console would. Returns the store's slot number. */
async function steal(victim: ListMember): Promise<string | null> {
  const number = await slot(victim);
  const thief = await openBeside(victim);
  await thief.evaluate(async (of) => {
    await navigator.locks.request(`flotilla-${of ?? ''}.host`, { steal: true }, () => Promise.resolve());
  }, number);
  return number;
}

test('a stolen lock stops the member at once, and the next tab takes over its store @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 1, isolation: 'none', ...lists({ member: 'tab' }) });
  const [victim] = group.members;
  await victim.propose('before');
  const number = await steal(victim);
  await expect.poll(async () => (await victim.status()).stopped?.code).toBe('STORAGE_IN_USE');
  await expect(victim.propose('too late')).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'not-done' });
  const next = await group.join({ enter: reopen });
  expect(await slot(next)).toBe(number);
  await expect.poll(() => next.state()).toEqual(['before']);
});

test('a frozen page whose lock was stolen stops when it wakes, and writes nothing @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 1, isolation: 'none', ...lists({ member: 'tab' }) });
  const [victim] = group.members;
  await victim.propose('before');
  const frozen = await victim.freeze();
  const number = await steal(victim);
  const next = await group.join({ enter: reopen });
  expect(await slot(next)).toBe(number);
  expect(await next.propose('after')).toBe(2);

  await frozen.undo();
  await expect(victim.propose('too late', { timeoutMs: 5000 })).rejects.toThrow();
  await expect.poll(async () => (await victim.status()).stopped?.code).toMatch(/^STORAGE_(IN_USE|LOST)$/);
  expect(await next.propose('goes on')).toBe(3);
});

test('D12 relaxed durability is shown in the status', async ({ cluster, lists }) => {
  const { members } = await cluster({ members: 1, ...lists({ durability: 'relaxed' }) });
  await members[0].propose('x');
  expect((await members[0].status()).member.durability).toBe('relaxed');
});

test('a member that exceeds its storage quota stops with QUOTA_EXCEEDED, and the others keep committing @long', async ({
  cluster,
  lists,
}) => {
  const entry = lists();
  const group = await cluster({ members: 2, ...entry });
  const [one, other] = group.members;
  const tight = await group.join({
    enter: async (page, to) => {
      const session = await page.context().newCDPSession(page);
      // Chromium remembers the available space for a while, so the limit is set before anything is stored.
      await session.send('Storage.overrideQuotaForOrigin', {
        origin: new URL(page.url()).origin,
        quotaSize: 2_000_000,
      });
      await entry.enter(page, to);
    },
  });
  const stopped = async (): Promise<string | undefined> => (await tight.status()).stopped?.code;
  for (let i = 0; i < 40 && (await stopped()) === undefined; i++) {
    expect(await one.propose(randomBytes(45_000).toString('base64'))).toBe(i + 1);
  }
  await expect.poll(stopped).toBe('QUOTA_EXCEEDED');
  const count = await other.propose('goes on');
  await expect.poll(async () => (await one.state()).length).toBe(count);
});
