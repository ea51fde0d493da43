/** Kept changes when a write, a read, a stop or an erasure overtakes another: none is lost, repeated or left behind. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { deleteDrafts } from '../../src/browser/kept-text.ts';
import { RaftError } from '../../src/errors.ts';
import { otherUserError } from '../../src/host/other-user.ts';
import { lossesInMemory } from '../../src/host/signing-out.ts';
import type { PersonId } from '../../src/ids.ts';
import { createChanges } from '../../src/sync/changes.ts';
import type { Changes, SomeGroup, SyncContext } from '../../src/sync/context.ts';
import { createContext } from '../../src/sync/create-context.ts';
import { KeptList } from '../../src/sync/kept-list.ts';
import { asFailed, isInState, isSafeToRetry, newRow, waitingReview } from '../../src/sync/kept-rows.ts';
import { listed, noticesOf, press, secondRules, type TrackedTab, TrackedTabs } from './tracked-tabs.ts';

let world: TrackedTabs;
let tab: TrackedTab;
beforeEach(async () => {
  world = await TrackedTabs.start();
  tab = await world.open();
});

const names = (): readonly string[] => world.organizer.state.names;
const storedIds = async (): Promise<string[]> => (await world.storedRows()).map(({ id }) => id);
const refuseWrite = (): Promise<void> => Promise.reject(new RaftError('QUOTA_EXCEEDED', 'the disk is full'));
const contextOf = ({ group, page }: TrackedTab, options: SyncContext['options'] = {}): SyncContext =>
  createContext(group as SomeGroup, () => options, page, vi.fn());
const rowOf = (id: string) => newRow(contextOf(tab), id, { fate: 'failed', text: id });

/** Only a backend can erase, so a new entry stands in for its command. */
async function erase(): Promise<void> {
  await world.organize('open');
  const { index } = await world.time.outcome(tab.group.read());
  vi.spyOn(tab.group.control.replica().member.components.machine, 'erasedAt', 'get').mockReturnValue(index);
  await world.organize('open');
  await world.time.pass(200);
}

describe('the status', () => {
  test('is not "saved" before the list has been read', async () => {
    const { promise: read, resolve: finishRead } = Promise.withResolvers<void>();
    vi.spyOn(world.database.kept, 'read').mockReturnValue(read.then(() => ({ rows: [], taken: [] })));
    const loading = await world.reload(tab);
    await world.time.pass(1000);
    expect(loading.sync.getSnapshot().state).not.toBe('saved');
    finishRead();
    await world.untilSaved(loading);
  });

  test('is not "saved" while a later read fails', async () => {
    await world.untilSaved(tab);
    vi.spyOn(world.database.kept, 'read').mockRejectedValue(new RaftError('STORAGE_FAILED', 'no disk'));
    tab.page.emit({ kind: 'broadcast', group: tab.group.id });
    await world.time.pass(100);
    expect(tab.sync.getSnapshot().state).toBe('unsaved');
  });

  test.each(['focus', 'resume'] as const)('counts a change whose broadcast was missed, on %s', async (kind) => {
    await world.untilSaved(tab);
    await world.database.kept.write([{ group: tab.group.id, put: rowOf('Ann') }]);
    tab.page.emit({ kind });
    await world.time.pass(100);
    expect([tab.sync.getSnapshot().state, listed(tab)]).toMatchObject(['unsaved', [{ quote: 'Ann' }]]);
  });

  test('counts a change that is announced while an earlier read is in flight', async () => {
    await world.untilSaved(tab);
    vi.spyOn(world.database.kept, 'read').mockImplementationOnce(async (group) => {
      await world.database.kept.write([{ group, put: rowOf('Ann') }]);
      tab.page.emit({ kind: 'broadcast', group });
      return { rows: [], taken: [] };
    });
    tab.page.emit({ kind: 'focus' });
    await world.time.pass(100);
    expect(listed(tab)).toMatchObject([{ quote: 'Ann' }]);
  });
});

describe('an erasure', () => {
  test('ends the quote of an immediate refusal', async () => {
    tab.sync.submit('dog');
    expect(noticesOf(tab, 'error')).toMatchObject([{ quote: 'dog' }]);
    await erase();
    expect(noticesOf(tab, 'error').map(({ quote }) => quote)).toEqual([undefined]);
  });

  test('covers a change that an earlier release has left without a stamp, once that has been reviewed', async () => {
    const context = contextOf(tab);
    const reviewed = asFailed(context, { id: 'Ann', time: 0 }, new RaftError('REJECTED', 'refused'), false);
    await erase();
    expect(context.host.erasures.covers(reviewed ?? expect.fail())).toBe(true);
  });

  test('still covers an earlier change that is reviewed afterwards', async () => {
    const row = rowOf('Ann');
    await erase();
    const context = contextOf(tab);
    const reviewed = asFailed(context, row, new RaftError('REJECTED', 'refused'), false);
    expect(context.host.erasures.covers(reviewed ?? expect.fail())).toBe(true);
  });

  test('deletes a change that only the memory has, and says so', async () => {
    world.hasTable = false;
    tab = await world.reload(tab);
    world.submitTooLate(tab, 'Ann');
    await world.untilListed(tab, 'Ann');
    await erase();
    expect(listed(tab)).toEqual([]);
    expect(noticesOf(tab, 'error')[0]?.text).toContain('erased');
  });
});

test('a change is not sent while a switch of users refuses input', async () => {
  const refusal = new RaftError('NOT_ALLOWED', 'the browser is being switched');
  const changes = createChanges(
    contextOf(tab),
    () => expect.fail(),
    () => refusal,
  );
  const { error, stored } = changes.send('Ann');
  await world.time.pass(500);
  expect([error, await stored, names()]).toEqual([refusal, false, []]);
});

describe('a change of account', () => {
  test('empties the list of the stopped tab', async () => {
    world.submitTooLate(tab, 'Ann');
    await world.untilListed(tab, 'Ann');
    const list = new KeptList(contextOf(tab));
    await world.time.outcome(list.read());
    tab.group.control.replica().stop(otherUserError());
    await world.time.pass(100);
    expect(list.rows).toHaveLength(1);
    deleteDrafts(tab.page, tab.group.id, 'accountChange');
    expect(list.rows).toEqual([]);
    expect(JSON.stringify(tab.sync.getSnapshot())).not.toContain('Ann');
  });

  test("does not let the stopped tab list or delete the next user's changes", async () => {
    const list = new KeptList(contextOf(tab));
    const ofBo = { ...rowOf('Of Bo'), user: 'bo' as PersonId };
    tab.group.control.replica().stop(otherUserError());
    await world.database.kept.write([{ group: tab.group.id, put: ofBo }]);
    await world.time.outcome(list.read());
    await world.time.pass(100);
    expect([list.rows, await storedIds()]).toEqual([[], ['Of Bo']]);
  });
});

describe('the list', () => {
  test('without a table still holds back a sign-out after a reopening', async () => {
    world.hasTable = false;
    const closed = await world.reload(tab);
    world.submitTooLate(closed, 'Ann');
    await world.untilListed(closed, 'Ann');
    closed.group.close();
    const { host, group } = await world.reopen(closed);
    const losses = lossesInMemory(host, { group: group.id, rooms: [], serverKey: null });
    expect(losses).toMatchObject([{ code: 'UNSENT_COMMANDS' }]);
  });

  test('has a change whose write was in flight at a stop, and has then failed', async () => {
    const records = world.database.records.bind(world.database);
    let isFull = false;
    vi.spyOn(world.database, 'records').mockImplementation((store) => {
      const tables = records(store);
      const commit = tables.commit.bind(tables);
      tables.commit = (changes, options) => (isFull ? refuseWrite() : commit(changes, options));
      return tables;
    });
    const closed = await world.reload(tab);
    await world.untilSaved(closed);
    await world.time.pass(500);
    isFull = true;
    closed.sync.submit('Ann');
    await world.time.pass(1);
    closed.group.close();
    await world.time.pass(20);
    isFull = false;
    const reopened = await world.reopen(closed);
    await world.untilListed(reopened, 'Ann');
    expect(listed(reopened)[0]?.text).toContain('may have been saved');
  });

  test('does not let `retry` rebuild a change that an outbox may have too', () => {
    const context = contextOf(tab, { retry: ({ text }) => text });
    expect(['refused', 'interrupted.1.2'].map((id) => isSafeToRetry(context, rowOf(id)))).toEqual([true, false]);
  });

  test('does not bring back a row that was discarded during its write', async () => {
    const list = new KeptList(contextOf(tab));
    const written = list.put([rowOf('Ann')]);
    list.wereTaken(['Ann']);
    await world.time.outcome(written);
    expect(list.rows).toEqual([]);
  });

  test('does not bring back a row that was taken during a read', async () => {
    const list = new KeptList(contextOf(tab));
    await world.time.outcome(list.put([rowOf('Ann')]));
    const read = list.read();
    list.wereTaken(['Ann']);
    await world.time.outcome(read);
    expect(list.rows).toEqual([]);
  });

  test('discards the other rows if another tab has taken one', async () => {
    const list = new KeptList(contextOf(tab));
    await world.time.outcome(list.put([rowOf('Ann'), rowOf('Ben')]));
    await world.database.kept.write([{ group: tab.group.id, take: 'Ann' }]);
    await world.time.outcome(list.discardAll(['Ann', 'Ben']));
    expect(await storedIds()).toEqual([]);
  });

  test('accepts no row after a sign-out', async () => {
    const list = new KeptList(contextOf(tab));
    const row = rowOf('Ann');
    tab.group.control.replica().stop(new RaftError('SIGNED_OUT', 'signed out'));
    expect([await world.time.outcome(list.put([row])), list.rows, await storedIds()]).toEqual([false, [], []]);
  });

  test('runs no step after a stop', async () => {
    const step = vi.fn(() => Promise.resolve());
    const locked = new KeptList(contextOf(tab)).locked(step).catch((error: unknown) => error);
    tab.group.control.replica().stop(new RaftError('REMOVED', 'removed'));
    expect([await world.time.outcome(locked), step.mock.calls]).toMatchObject([{ code: 'REMOVED' }, []]);
  });

  test('the stale state of a stopped group does not prove that a change is saved', () => {
    const context = contextOf(tab, { retry: () => null });
    expect(isInState(context, 'Ann')).toBe(true);
    tab.group.close();
    expect(isInState(context, 'Ann')).toBe(false);
  });
});

describe('a change with a given id', () => {
  const changesOf = (context: SyncContext = contextOf(tab)): Changes =>
    createChanges(
      context,
      () => expect.fail(),
      () => null,
    );
  const sendOnce = (changes: Changes, name: string): Promise<boolean> =>
    world.time.outcome(changes.sendOnce('lost', name, name));

  test('is sent once without a table, also after a reopening', async () => {
    world.hasTable = false;
    tab = await world.reload(tab);
    expect(await sendOnce(changesOf(), 'Ann')).toBe(true);
    await world.time.until(() => names().length > 0, 'the change');
    expect(await sendOnce(changesOf(), 'Ann')).toBe(true);
    await world.time.pass(500);
    expect(names()).toEqual(['Ann']);
  });

  test('is not sent if the browser has become another user since the call', async () => {
    const context = contextOf(tab);
    const sent = changesOf(context).sendOnce('lost', 'Ann', 'Ann');
    Object.defineProperty(context.users, 'id', { value: 'another user' });
    expect(await world.time.outcome(sent)).toBe(false);
    await world.time.pass(500);
    expect(names()).toEqual([]);
  });

  test.each([false, true])('is not sent after a crash has left it listed; dealt with since: %s', async (isTaken) => {
    const group = tab.group.id;
    await world.database.kept.write([isTaken ? { group, take: 'lost.kept' } : { group, put: rowOf('lost.kept') }]);
    expect(await sendOnce(changesOf(), 'Ann')).toBe(true);
    await world.time.pass(500);
    expect(names()).toEqual([]);
  });

  test('is not called stored if it is refused, and the disk has no room for its row', async () => {
    world.database.beforeCommit = (writes) => (writes.some((write) => 'put' in write) ? refuseWrite() : undefined);
    const changes = changesOf();
    expect([await sendOnce(changes, 'dog'), changes.isTaken('lost')]).toEqual([false, false]);
  });

  test('is listed once if it is refused, and then counts as dealt with', async () => {
    const changes = changesOf();
    expect([await sendOnce(changes, 'dog'), changes.isTaken('lost')]).toEqual([true, true]);
    expect(await storedIds()).toEqual(['lost.kept']);
  });

  test('is not listed again once it has been dealt with', async () => {
    const changes = changesOf();
    const keep = () => world.time.outcome(changes.keep('draft', 'Ann', 'Ann', new RaftError('REJECTED', 'refused')));
    expect([await keep(), await storedIds()]).toEqual([true, ['draft']]);
    await world.time.outcome(changes.kept.discard('draft'));
    expect([await keep(), changes.kept.get('draft')]).toEqual([true, undefined]);
  });
});

describe('an upgrade', () => {
  async function upgrade(): Promise<void> {
    await world.reloadOrganizer(secondRules);
    await world.time.outcome(world.organizer.upgrade());
    await world.time.until(() => tab.sync.getSnapshot().state === 'blocked', 'the halt');
  }

  test.each([true, false])('leaves the change of a halted page to its successor; outbox: %s', async (outbox) => {
    tab = await world.reload(tab, { outbox });
    await upgrade();
    expect(tab.sync.submit('Ann').error).toBeUndefined();
    await world.time.pass(500);
    await world.untilSaved(await world.reload(tab, { outbox, rules: secondRules }));
    expect(names()).toEqual(['Ann']);
  });

  test('does not let the stale state of a halted page prove that a change is saved', async () => {
    const retry = vi.fn((): string | null => 'Ann');
    tab = await world.reload(tab, { retry });
    world.submitTooLate(tab, 'Ann');
    await world.untilListed(tab, 'Ann');
    const [notice] = listed(tab);
    await upgrade();
    retry.mockReturnValue(null);
    await world.time.outcome(press(notice, 'Try again'));
    expect(await storedIds()).toHaveLength(1);
  });

  test('refuses the change of a halted page without a table, which a reload would lose', async () => {
    world.hasTable = false;
    tab = await world.reload(tab);
    await upgrade();
    expect(tab.sync.submit('Ann').error?.code).toBe('UPGRADE_REQUIRED');
  });

  test('lists a waiting change that cannot be read, and sends nothing in its place', async () => {
    await upgrade();
    tab = await world.reload(tab, { rules: secondRules });
    const row = newRow(contextOf(tab), 'unreadable', waitingReview(contextOf(tab), 'Ann'));
    await world.database.kept.write([{ group: tab.group.id, put: { ...row, payload: Uint8Array.of(0xc1) } }]);
    tab.page.emit({ kind: 'focus' });
    await world.time.pass(3000);
    expect([names(), listed(tab)]).toMatchObject([[], [{ kind: 'refused', quote: 'Ann' }]]);
  });
});
