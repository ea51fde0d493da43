/** `trackSync` and `explainFailure` as an application's unit test uses them: in Node, on `flotilla/testing`. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine, explainFailure, RaftError, trackSync } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

const seats = (limit: number) => ({
  name: 'seats',
  initial: [] as string[],
  apply(state: string[], guest: string) {
    if (state.length >= limit) throw new Error('Sold out.');
    return { state: [...state, guest], result: state.length };
  },
});
const machine = defineMachine(seats(1));
const larger = defineMachine({
  ...seats(2),
  version: 2,
  previous: machine,
  migrate: (state) => state,
  migrateCommand: (command) => command,
  revertCommand: (command) => command,
});

async function open() {
  const cluster = await openCluster({ machine, members: 3, outbox: true });
  onTestFinished(() => cluster.close());
  const [a = expect.fail(), b = expect.fail(), c = expect.fail()] = cluster.members;
  return { cluster, a, b, c };
}

test('is saved only after it has read what is kept, and unsaved in the task that proposes', async () => {
  const { cluster, a } = await open();
  const sync = trackSync(a.group);
  expect(sync.getSnapshot()).toMatchObject({ state: 'unsaved', notices: [{ text: 'Opening…' }] });
  await cluster.advance(1000);
  const saved = sync.getSnapshot();
  expect(saved).toMatchObject({ state: 'saved', notices: [{ text: 'All changes are saved' }] });
  await cluster.advance(5000);
  expect(sync.getSnapshot()).toBe(saved);
  void a.group.propose('Ann');
  expect(sync.getSnapshot()).toMatchObject({ state: 'unsaved', notices: [{ text: 'Saving…' }] });
  await cluster.advance(1000);
  expect(sync.getSnapshot().state).toBe('saved');
  a.group.close();
  expect(sync.getSnapshot().state).toBe('blocked');
  expect(sync.submit('Ben').error?.code).toBe('CLOSED');
});

test('never says saved between a change and the discarding of its later refusal, which only its member lists', async () => {
  const { cluster, a, b, c } = await open();
  const sync = trackSync(c.group, { describe: (guest) => guest });
  const other = trackSync(a.group);
  const partition = await cluster.partition([a, b], [c]);
  expect(Object.keys(sync.submit('Cy'))).toEqual(['proposed']);
  const states: string[] = [];
  sync.subscribe(({ state }) => states.push(state));
  await a.propose('Ann');
  await partition.undo();
  await cluster.advance(30_000);
  const [, refusal] = sync.getSnapshot().notices;
  expect(refusal).toMatchObject({ kind: 'refused', quote: 'Cy', text: 'Not saved: Sold out.' });
  expect(states).not.toContain('saved');
  expect(other.getSnapshot().state).toBe('saved');
  await cluster.wait(refusal?.actions.find(({ label }) => label === 'Discard')?.run() ?? expect.fail());
  expect(sync.getSnapshot().state).toBe('saved');
});

test('sends a change that needs the new rules once the others have them', async () => {
  const { cluster, a, b } = await open();
  await a.propose('Ann');
  await b.reload({ machine: larger });
  await cluster.untilConverged();
  const sync = trackSync(b.group);
  expect(sync.submit('Ben')).toEqual({});
  await cluster.advance(5000);
  expect(sync.getSnapshot().state).toBe('unsaved');
  await a.reload({ machine: larger });
  await cluster.advance(30_000);
  expect(await a.state()).toEqual(['Ann', 'Ben']);
});

test('a later call replaces the options that it names, and notifies nobody if the status is the same', async () => {
  const { cluster, a } = await open();
  const sync = trackSync(a.group, { noun: 'list', texts: { status: () => 'Gespeichert' } });
  await cluster.advance(1000);
  const listener = vi.fn<() => void>();
  sync.subscribe(listener);
  expect(trackSync(a.group, { describe: (guest) => guest })).toBe(sync);
  await cluster.advance(10);
  expect(listener).toHaveBeenCalledOnce();
  trackSync(a.group, { noun: 'plan' });
  expect(sync.getSnapshot()).toMatchObject({
    notices: [{ text: 'Gespeichert' }],
    labels: { size: 'Size of the plan' },
  });
  trackSync(a.group, { texts: undefined as never });
  expect(sync.getSnapshot().notices[0]?.text).toBe('All changes are saved');
});

test('names an invalid argument', async () => {
  const { a } = await open();
  const cases = [
    [null, 'options must be an object'],
    [{ onMutationError: String }, 'unknown option "onMutationError"'],
    [{ upgrade: 'no' }, 'upgrade must be'],
    [{ drafts: {} }, 'drafts.command must be a function'],
    [{ texts: { retry: 'Nochmal' } }, 'texts.retry must be a function'],
    [{ texts: { join: ['Beitreten'] } }, 'texts.join must be an array'],
  ] as const;
  for (const [options, message] of cases) expect(() => trackSync(a.group, options as never)).toThrow(message);
  expect(() => trackSync(Promise.resolve(a.group) as never)).toThrow('group must be an open group');
  expect(() => trackSync(a.group).draft('name')).toThrow('`drafts`');
  expect(() => explainFailure(null, { checkForUpdate: true as never })).toThrow('checkForUpdate must be');
});

test('explainFailure shows why a group has not opened, and offers to open it again', async () => {
  const error = new RaftError('STORAGE_FAILED', 'for developers');
  const reopen = vi.fn<() => void>();
  const status = explainFailure(error, { reopen }).getSnapshot();
  expect(status).toMatchObject({ state: 'blocked', notices: [{ text: error.userMessage }] });
  await status.notices[0]?.actions[0]?.run();
  expect(reopen).toHaveBeenCalledOnce();
});

test('offers the changes that a recovery has dropped', async () => {
  const { cluster, a, b, c } = await open();
  const partition = await cluster.partition([a, b], [c]);
  await a.propose('Ann');
  await cluster.advance(30_000);
  await cluster.wait(c.group.recover({ acceptDataLoss: true }));
  await c.reload();
  await partition.undo();
  await cluster.advance(30_000);
  await a.reload();
  const sync = trackSync(a.group, { describe: (guest) => guest });
  await cluster.advance(30_000);
  const [, offer] = sync.getSnapshot().notices;
  expect(offer).toMatchObject({ kind: 'lost', choices: [{ label: 'Ann' }] });
  await cluster.wait(offer?.actions[0]?.run(offer.choices?.map(({ id }) => id)) ?? expect.fail());
  await cluster.advance(1000);
  expect([await a.state(), await c.state()]).toEqual([['Ann'], ['Ann']]);
});
