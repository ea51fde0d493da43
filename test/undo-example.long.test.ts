/**
 * The machine of `examples/undo` with a tracker's undo, in a virtual cluster.
 *
 * @module-tag full
 */
import * as fc from 'fast-check';
import { type Fault, openCluster } from 'flotilla/testing';
import { assert, expect, onTestFinished, test } from 'vitest';
import { planV1 } from '../examples/undo/plan-v1.ts';
import { edit, plan } from '../examples/undo/plan.ts';
import type { SomeGroup } from '../src/sync/context.ts';
import { trackerOf } from '../src/sync/tracker.ts';
import type { ProcessClock } from '../toolkit/world/process-clock.ts';
import { VirtualPages } from './sync/virtual-page.ts';

const days = ['Friday', 'Saturday'] as const;
const forever = { timeoutMs: Infinity };

async function open() {
  const cluster = await openCluster({ machine: plan });
  onTestFinished(() => cluster.close());
  const [, ann, bob] = cluster.members.map((member) => {
    const { group } = member;
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- a virtual member has such a clock
    const page = new VirtualPages().open(group.control.clock as ProcessClock);
    const history = trackerOf(group as unknown as SomeGroup, { invert: (_, inverse) => inverse }, page);
    const errors = () => history.getSnapshot().notices.filter(({ kind }) => kind === 'error' || kind === 'refused');
    const write = (day: string, text: string) => history.submit(edit(group.optimistic, day, text));
    const texts = () => days.map((day) => group.optimistic[day]?.text ?? '');
    const sync = async () => {
      await cluster.advance(10_000);
      await member.read(forever);
    };
    return { member, group, errors, history, write, texts, sync };
  });
  assert(ann && bob);
  return { cluster, ann, bob };
}

const action = fc.constantFrom(...days, 'undo', 'undo', 'redo', 'wait', 'network');

test.for([1, 2, 3, 4])('one user undoes and redoes as in a local editor, seed %i', async (seed) => {
  const { cluster, ann } = await open();
  const versions = [['', '']];
  let position = 0;
  let outage: Fault | null = null;
  for (const [i, next] of (await fc.sample(action, { seed, numRuns: 100 })).entries()) {
    if (next === 'wait') await cluster.advance(3000);
    else if (next === 'network') {
      await outage?.undo();
      outage = outage ? null : await ann.member.offline();
    } else if (next === 'undo' || next === 'redo') {
      const awaitsOutcome = ann.group.pending.at(-1)?.phase === 'sent';
      ann.history[next]();
      if (awaitsOutcome) {
        await outage?.undo();
        outage = null;
        await ann.sync();
      }
      position = next === 'undo' ? Math.max(position - 1, 0) : Math.min(position + 1, versions.length - 1);
    } else {
      versions.splice(++position, Infinity, ann.texts().with(days.indexOf(next), `${i}`));
      ann.write(next, `${i}`);
    }
    expect(ann.texts()).toEqual(versions[position]);
    const { canUndo, canRedo } = ann.history.getSnapshot();
    expect([canUndo, canRedo]).toEqual([position > 0, position < versions.length - 1]);
  }
  await outage?.undo();
  await ann.sync();
  expect([ann.texts(), ann.errors()]).toEqual([versions[position], []]);
});

test.for([1, 2, 3, 4, 5, 6])(
  "undoing everything removes all of one's own text, and no other, seed %i",
  async (seed) => {
    const { cluster, ann, bob } = await open();
    const bobs = ['', ''];
    let outage: Fault | null = null;
    for (const [i, next] of (await fc.sample(action, { seed, numRuns: 60 })).entries()) {
      if (next === 'network') {
        await outage?.undo();
        outage = outage ? null : await ann.member.offline();
      } else if (next === 'wait') {
        const day = i % 2 === 0 ? 0 : 1;
        bob.write(days[day], `Bob ${i}`);
        await bob.sync();
        if (bob.texts()[day] === `Bob ${i}`) bobs[day] = `Bob ${i}`;
        await cluster.advance(1000);
      } else if (next === 'undo' || next === 'redo') ann.history[next]();
      else ann.write(next, `Ann ${i}`);
    }
    while (ann.history.getSnapshot().canUndo) ann.history.undo();
    await outage?.undo();
    await ann.sync();
    expect(bobs).not.toEqual(['', '']);
    expect(ann.texts()).toEqual(bobs);
  },
);

test("an offline edit and its undo keep another user's unseen edit", async () => {
  const { ann, bob } = await open();
  const outage = await ann.member.offline();
  bob.write('Friday', 'Pizza');
  await bob.sync();
  ann.write('Friday', 'Soup');
  ann.history.undo();
  await outage.undo();
  await ann.sync();
  expect(ann.texts()).toEqual(['Pizza', '']);
  expect(ann.errors()).toEqual([]);
});

test('a refused undo is reported at once and only once, and the next undo continues', async () => {
  const { ann, bob } = await open();
  for (const day of days) ann.write(day, 'Soup');
  for (const user of [ann, bob]) await user.sync();
  bob.write('Saturday', 'Soup');
  for (const user of [bob, ann]) await user.sync();
  ann.history.undo();
  expect([ann.texts(), ann.errors().length, ann.history.getSnapshot().canRedo]).toEqual([['Soup', 'Soup'], 1, false]);
  ann.history.undo();
  await ann.sync();
  expect([ann.texts(), ann.errors().length]).toEqual([['', 'Soup'], 0]);
});

test('an undo restores a text that version 1 has stored', async () => {
  const cluster = await openCluster({ machine: plan, machines: [planV1], members: 1 });
  onTestFinished(() => cluster.close());
  const [ann = expect.unreachable()] = cluster.members;
  await ann.propose({ day: 'Friday', text: 'Soup' } as never);
  await ann.reload({ machine: plan });
  await cluster.wait(ann.group.upgrade());
  const inverse = await ann.propose(edit(ann.group.optimistic, 'Friday', 'Pizza'));
  await ann.propose(inverse);
  expect(ann.group.state).toMatchObject({ Friday: { text: 'Soup' } });
});
