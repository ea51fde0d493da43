/** What becomes of a submitted change: immediate refusals, later failures, retries and results. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { lossesInMemory } from '../../src/host/signing-out.ts';
import { createPageContext } from '../../src/sync/create-context.ts';
import { ReloadGuard } from '../../src/sync/reload-guard.ts';
import type { SubmitOptions } from '../../src/sync/types.ts';
import { firstRules, listed, noticesOf, press, type TabOptions, type TrackedTab, TrackedTabs } from './tracked-tabs.ts';

let world: TrackedTabs;
beforeEach(async () => {
  world = await TrackedTabs.start();
});

const names = (): readonly string[] => world.organizer.state.names;
const pressFirst = (tab: TrackedTab, label: string): Promise<string | undefined> =>
  world.time.outcome(press(listed(tab)[0], label));

function refuseWrite(): never {
  throw new RaftError('QUOTA_EXCEEDED', 'the disk is full');
}

/** Opens a tab in which Ann was refused. The list is open again. */
async function withRefusal(options: TabOptions = {}): Promise<TrackedTab> {
  const tab = await world.open(options);
  world.submitTooLate(tab, 'Ann');
  await world.untilListed(tab, 'Ann');
  await world.organize('open');
  return tab;
}

describe('submit', () => {
  test('reports an accepted call at once, and is unsaved until it is applied', async () => {
    const tab = await world.open();
    await world.untilSaved(tab);
    const listener = vi.fn();
    tab.sync.onPropose(listener);
    const { error, proposed } = tab.sync.submit('Ann');
    expect([error, tab.sync.getSnapshot().state]).toEqual([undefined, 'unsaved']);
    expect(listener.mock.calls[0]?.[0]).toBe(proposed);
    await world.untilSaved(tab);
    expect(names()).toEqual(['Ann']);
  });

  test('neither sends nor stores an immediate refusal, and shows one notice until the next change', async () => {
    const onError = vi.fn();
    const tab = await world.open({ onError });
    expect(tab.sync.submit('dog 1', { quiet: true }).error?.code).toBe('REJECTED');
    expect(noticesOf(tab, 'error')).toEqual([]);
    tab.sync.submit('dog 2');
    tab.sync.submit('dog 3');
    await world.time.pass(200);
    expect(noticesOf(tab, 'error')).toMatchObject([{ text: 'no dogs' }]);
    expect(tab.sync.getSnapshot().state).toBe('unsaved');
    tab.sync.submit('Ann');
    await world.untilSaved(tab);
    expect(JSON.stringify(world.organizer.log(100))).not.toContain('dog');
    expect(await world.storedRows()).toEqual([]);
    expect(onError).not.toHaveBeenCalled();
  });

  test('throws for invalid options, and returns the error of a stopped group', async () => {
    const { sync, group } = await world.open();
    expect(() => sync.submit('Ann', { timeoutMs: 1 } as SubmitOptions)).toThrow('unknown option');
    group.close();
    expect(sync.submit('Ann').error?.code).toBe('CLOSED');
  });
});

describe('a change that fails later', () => {
  test('is listed in order, in every tab and after a reload, until it is discarded', async () => {
    const onError = vi.fn();
    const first = await world.open({ onError });
    const second = await world.open({ onError });
    world.submitTooLate(second, 'Ben', 'Ann');
    await world.untilListed(first, 'Ben', 'Ann');
    const reloaded = await world.reload(second, { onError });
    await world.untilListed(reloaded, 'Ben', 'Ann');
    expect(listed(reloaded)[0]?.text).toBe('Not saved: the list is closed');
    expect(onError.mock.calls).toMatchObject([
      [{ code: 'REJECTED' }, 'Ben'],
      [{ code: 'REJECTED' }, 'Ann'],
    ]);
    await pressFirst(reloaded, 'Discard');
    await pressFirst(reloaded, 'Discard');
    await world.untilSaved(first, reloaded);
    expect(await world.storedRows()).toEqual([]);
  });

  test('is announced as unlikely, and is never called saved on its way to the list', async () => {
    const tab = await world.open();
    await world.untilSaved(tab);
    world.submitTooLate(tab, 'Ann');
    const seen: string[] = [];
    tab.sync.subscribe(({ state, notices }) => seen.push(state, ...notices.map(({ text }) => text)));
    await world.untilListed(tab, 'Ann');
    expect(seen).toContain('Will probably be refused: the list is closed');
    expect(seen).not.toContain('saved');
  });

  test('is never called saved by a tab that has counted it, even if the broadcast is lost', async () => {
    const first = await world.open();
    const second = await world.open();
    world.pages.losesBroadcasts = true;
    world.time.delayMs = 700;
    world.submitTooLate(first, 'Ann');
    await world.time.until(() => second.group.pendingInOtherTabs.getSnapshot() === 1, 'the count');
    world.time.delayMs = 10;
    const states: string[] = [];
    second.sync.subscribe(({ state }) => states.push(state));
    await world.untilListed(second, 'Ann');
    expect(states).not.toContain('saved');
  });

  test.each([0, 10, 20, 25, 30, 35, 40])('is listed once after a crash %i ms after it was stored', async (delayMs) => {
    const tab = await world.open();
    world.submitTooLate(tab, 'Ann');
    await world.time.until(() => tab.group.pending[0]?.isPersisted === true, 'the write', 1);
    await world.time.pass(delayMs);
    await world.untilListed(await world.reload(tab), 'Ann');
    expect(await world.storedRows()).toHaveLength(1);
  });

  test('is listed if it has expired, or came from `group.propose`, but not if it was aborted', async () => {
    const tab = await world.open({ outbox: false });
    await world.organize('open');
    world.organizer.close();
    await world.time.pass(1000);
    const abort = new AbortController();
    tab.group.propose('Ann', { signal: abort.signal }).catch(() => undefined);
    tab.sync.submit('Ben', { expiresInMs: 100 });
    await world.time.pass(10);
    tab.group.propose('Cem', { timeoutMs: 100 }).catch(() => undefined);
    abort.abort();
    await world.untilListed(tab, 'Ben', 'Cem');
    expect(await world.storedRows()).toMatchObject([{}, {}]);
  });

  test.each<[string, TabOptions]>([
    ['`onError` returns false', { onError: () => false }],
    ['`retry` finds it in the state', { retry: () => null }],
  ])('is dropped if %s', async (_, options) => {
    const tab = await world.open(options);
    world.submitTooLate(tab, 'Ann');
    await world.untilSaved(tab);
    expect([names(), await world.storedRows()]).toEqual([[], []]);
  });

  test('is kept if every callback throws', async () => {
    const fail = (): never => {
      throw new Error('a bug');
    };
    const tab = await world.open({ onError: fail, describe: fail, retry: fail });
    world.submitTooLate(tab, 'Ann');
    await world.untilListed(tab, 'A change');
    expect(await pressFirst(tab, 'Try again')).toBeTypeOf('string');
    expect(world.errors[0]).toMatchObject({ message: 'a bug' });
    expect(await world.storedRows()).toHaveLength(1);
  });

  test('stays in memory while the disk is full, and is written later', async () => {
    world.database.beforeCommit = refuseWrite;
    const tab = await withRefusal({ outbox: false });
    expect(await world.storedRows()).toEqual([]);
    world.database.beforeCommit = null;
    await world.time.pass(2500);
    await world.untilListed(await world.reload(tab), 'Ann');
  });

  test('stays off the disk with custom storage, and outlasts a reopening', async () => {
    world.hasTable = false;
    const closed = await withRefusal();
    closed.group.close();
    const tab = await world.reopen(closed);
    expect(JSON.stringify([await world.storedRows(), ...world.pages.stored])).not.toContain('Ann');
    await pressFirst(tab, 'Try again');
    await world.untilSaved(tab);
    expect(names()).toEqual(['Ann']);
  });

  test('is shown once the list can be read again, and damaged rows are ignored', async () => {
    const first = await withRefusal();
    await world.database.kept.write([{ group: first.group.id, put: { id: 'bad', time: 0, payload: 5 as never } }]);
    const read = vi.spyOn(world.database.kept, 'read').mockRejectedValue(new RaftError('STORAGE_FAILED', 'no disk'));
    const tab = await world.reload(first);
    await world.time.pass(1000);
    expect([tab.sync.getSnapshot().state, noticesOf(tab, 'error').length]).toEqual(['unsaved', 1]);
    read.mockRestore();
    await world.time.pass(4000);
    expect([listed(tab), noticesOf(tab, 'error')]).toMatchObject([[{ quote: 'Ann' }], []]);
  });
});

describe('when the group stops', () => {
  test('a change whose write had not begun is listed', async () => {
    const tab = await world.open();
    tab.sync.submit('Ann');
    tab.group.close();
    await world.time.pass(20);
    await world.untilListed(await world.reload(tab), 'Ann');
    expect(names()).toEqual([]);
  });

  test.each([1, 10])('a change that has reached the outbox after %i ms is sent, and not listed', async (delayMs) => {
    const tab = await world.open();
    tab.sync.submit('Ann');
    await world.time.pass(delayMs);
    tab.group.close();
    await world.time.pass(20);
    await world.untilSaved(await world.reopen(tab));
    expect(names()).toEqual(['Ann']);
  });

  test('a sent change without an outbox is listed as unsure, also after a refused retry', async () => {
    const closed = await world.open({ outbox: false });
    closed.sync.submit('Ann');
    await world.time.until(() => closed.group.pending[0]?.phase === 'sent', 'sending', 1);
    closed.group.close();
    const tab = await world.reopen(closed);
    await world.organize('close');
    expect(await pressFirst(tab, 'Try again')).toBe('the list is closed');
    expect(listed(tab)[0]?.text).toContain('may have been saved');
  });

  test('nothing is kept after a sign-out', async () => {
    const tab = await world.open();
    tab.sync.submit('Ann');
    tab.host.close(new RaftError('SIGNED_OUT', 'signed out'));
    await world.time.pass(100);
    expect([...(await world.storedRows()), ...tab.page.memory.all().flatMap(({ rows }) => [...rows])]).toEqual([]);
  });
});

describe('a retry', () => {
  test.each([
    { hasLocks: true, outbox: true },
    { hasLocks: false, outbox: true },
    { hasLocks: false, outbox: false },
  ])('is sent once by two tabs and a double click: %o', async ({ hasLocks, outbox }) => {
    world.pages.hasLocks = hasLocks;
    const first = await withRefusal({ outbox });
    const second = await world.open({ outbox });
    await world.untilListed(second, 'Ann');
    await world.time.outcome(Promise.all([first, second, first].map((tab) => press(listed(tab)[0], 'Try again'))));
    await world.time.pass(3000);
    expect([names(), await world.storedRows()]).toEqual([['Ann'], []]);
  });

  test.each(['beforeCommit', 'afterCommit'] as const)('is listed or sent after a crash in %s', async (moment) => {
    const crashed = await withRefusal();
    world.database[moment] = () => {
      world.database[moment] = null;
      world.crash(crashed);
      throw new RaftError('STORAGE_FAILED', 'the tab has crashed');
    };
    void press(listed(crashed)[0], 'Try again');
    await world.time.pass(100);
    const tab = await world.open();
    await world.time.pass(3000);
    expect([listed(tab).length, names()]).toEqual(moment === 'beforeCommit' ? [1, []] : [0, ['Ann']]);
  });

  test('leaves one row if the disk is full', async () => {
    const tab = await withRefusal();
    world.database.beforeCommit = refuseWrite;
    await pressFirst(tab, 'Try again');
    world.database.beforeCommit = null;
    await world.time.pass(3000);
    expect([names(), listed(tab).length]).toEqual([[], 1]);
    expect(listed(tab)[0]?.text).toContain('out of storage space');
  });

  test('sends what `retry` returns, and only updates the reason if that is refused at once', async () => {
    let prefix = 'dog';
    const tab = await withRefusal({ retry: ({ text }) => `${prefix} ${text}` });
    await pressFirst(tab, 'Try again');
    expect(listed(tab)).toMatchObject([{ quote: 'Ann', text: 'Not saved: no dogs' }]);
    prefix = 'Dr';
    await pressFirst(tab, 'Try again');
    await world.untilSaved(tab);
    expect(names()).toEqual(['Dr Ann']);
  });

  test('works offline, and is not held up for ever by a frozen tab', async () => {
    const tab = await withRefusal();
    const frozen = await world.open();
    await world.time.outcome(frozen.page.lock(`flotilla.kept.${tab.group.id}`, 100));
    world.organizer.close();
    await pressFirst(tab, 'Try again');
    expect(listed(tab)).toEqual([]);
    await world.reloadOrganizer(firstRules);
    await world.untilSaved(tab);
    expect(names()).toEqual(['Ann']);
  });
});

test('a sentence of `onResult` is shown once, survives a reload, and does not count as unsaved', async () => {
  const onResult = vi.fn((result: number, command: string) => `${command} is number ${result}`);
  const first = await world.open({ onResult });
  void world.organizer.propose('Ben');
  first.sync.submit('Ann');
  await world.time.until(async () => (await world.storedRows()).length > 0, 'the result', 1);
  expect(onResult.mock.calls).toEqual([[2, 'Ann', 1]]);
  const tab = await world.reload(first, { onResult });
  await world.untilSaved(tab);
  expect(noticesOf(tab, 'result')).toMatchObject([{ text: 'Ann is number 2' }]);
  await world.time.outcome(press(noticesOf(tab, 'result')[0], 'OK'));
  expect(await world.storedRows()).toEqual([]);
});

test('a change that only the memory has holds back a reload and a sign-out', async () => {
  world.database.beforeCommit = refuseWrite;
  const tab = await withRefusal({ outbox: false });
  const guard = new ReloadGuard(
    createPageContext(() => ({}), tab.page, vi.fn()),
    null,
  );
  const atRisk = () => [
    guard.wouldLoseInput(),
    lossesInMemory(tab.host, { group: tab.group.id, rooms: [], serverKey: null })[0]?.code,
  ];
  expect(atRisk()).toEqual([true, 'UNSENT_COMMANDS']);
  await pressFirst(tab, 'Discard');
  expect(atRisk()).toEqual([false, undefined]);
});

test('a stored change stays listed if the disk refuses to discard it', async () => {
  const tab = await withRefusal();
  world.database.beforeCommit = refuseWrite;
  expect(await pressFirst(tab, 'Discard')).toContain('out of storage space');
  expect(listed(tab)).toHaveLength(1);
});

test('a removed user leaves no change on the disk that a readmission could send', async () => {
  const tab = await world.open();
  tab.sync.submit('Ann');
  tab.host.close(new RaftError('REMOVED', 'removed'));
  await world.time.pass(100);
  expect(await world.storedRows()).toEqual([]);
});
