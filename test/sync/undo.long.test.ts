/** Undo and redo on the tracker, and what else must not cost a user of the starter her text. */
import { describe, expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { type BoardUser, type BoardUsers, openBoard, textsOf } from './board-users.ts';
import { listed, press, secondRules, TrackedTabs } from './tracked-tabs.ts';

const abilities = ({ sync }: BoardUser): boolean[] => [sync.getSnapshot().canUndo, sync.getSnapshot().canRedo];
const quotes = (user: BoardUser) => user.notices('refused').map(({ quote }) => quote);
const errors = (user: BoardUser) => user.notices('error').map(({ text }) => text);

/** Ann has saved the cards "Pack" and "Cook". */
async function withCards(...given: Parameters<typeof openBoard>): Promise<BoardUsers> {
  const board = await openBoard(...given);
  board.ann.add('Pack');
  board.ann.add('Cook');
  await board.settle();
  return board;
}

/** Ann's edit of "Pack" has lost against Ben's. */
async function withRefusedEdit(...given: Parameters<typeof openBoard>): Promise<BoardUsers> {
  const board = await withCards(...given);
  const { ann, ben, settle } = board;
  ann.setOnline(false);
  ann.edit('Pack', 'Pack a tent');
  ben.edit('Pack', 'Pack food');
  await settle();
  ann.setOnline(true);
  await settle();
  return board;
}

describe('a saved change', () => {
  test('is inverted, and a new change ends what could be redone', async () => {
    const { ann, ben, settle } = await withCards();
    expect([abilities(ann), abilities(ben)]).toEqual([
      [true, false],
      [false, false],
    ]);
    ann.sync.undo();
    ann.sync.undo();
    expect([ann.texts, abilities(ann)]).toEqual([[], [false, true]]);
    await settle();
    ann.sync.redo();
    await settle();
    expect([ben.texts, abilities(ann)]).toEqual([['Pack'], [true, true]]);
    ann.add('Swim');
    expect(abilities(ann)).toEqual([true, false]);
  });

  test('stays if somebody else has changed it, and does not block the earlier ones', async () => {
    const { ann, ben, settle } = await withCards();
    ben.edit('Cook', 'Cook soup');
    await settle();
    ann.sync.undo();
    expect([errors(ann), quotes(ann), abilities(ann)]).toEqual([
      ['Somebody else has changed this card.'],
      [],
      [true, false],
    ]);
    ann.sync.undo();
    await settle();
    expect([ben.texts, errors(ann)]).toEqual([['Cook soup'], []]);
  });

  test('has its refused inverse listed if `retry` can save that', async () => {
    const { ann, ben, settle } = await openBoard();
    ann.add('Pack', 'doing');
    ann.remove('Pack');
    await settle();
    for (const text of ['a', 'b', 'c']) ben.add(text, 'doing');
    await settle();
    ann.sync.undo();
    expect(quotes(ann)).toEqual(['Pack']);
    ann.sync.redo();
    await settle();
    expect([quotes(ann), ann.sync.getSnapshot().state]).toEqual([[], 'saved']);
  });

  test('is no step if `invert` returns null', async () => {
    const { ann, settle } = await withCards(1, { invert: ({ op }, inverse) => (op === 'rename' ? null : inverse) });
    ann.setOnline(false);
    ann.edit('title', 'Trip');
    ann.sync.undo();
    ann.setOnline(true);
    await settle();
    expect([ann.group.state.title, ann.texts]).toEqual(['Trip', ['Pack']]);
  });
});

describe('an unsent change', () => {
  test('is withdrawn, and never reaches the group', async () => {
    const { ann, ben, voter, settle } = await withCards();
    ann.setOnline(false);
    await settle();
    ann.remove('Pack');
    await settle();
    ann.sync.undo();
    expect([ann.texts, ann.group.pending]).toEqual([['Pack', 'Cook'], []]);
    expect(ann.notices('status')[0]?.text).toContain('1 unsaved change');
    ben.edit('Pack', 'Pack food');
    ann.setOnline(true);
    await settle();
    expect([textsOf(voter.state), quotes(ann), ann.sync.getSnapshot().state]).toEqual([
      ['Pack food', 'Cook'],
      [],
      'saved',
    ]);
  });

  test('does not return to its field, even if the outbox never had it, and comes back with a redo', async () => {
    const { ann, ben, settle } = await withCards();
    ann.edit('Pack', 'Pack a tent');
    ann.sync.undo();
    await settle();
    expect([ann.sync.draft('Pack').getSnapshot(), ben.texts]).toEqual([undefined, ['Pack', 'Cook']]);
    ann.sync.redo();
    await settle();
    expect(ben.texts).toEqual(['Pack a tent', 'Cook']);
  });

  test('is withdrawn while it waits for an upgrade, and keeps its place once that has sent it', async () => {
    const world = await TrackedTabs.start();
    const tab = await world.open({ rules: secondRules, invert: (name) => `no ${name}` });
    for (const name of ['robot 1', 'robot 2', 'robot 3']) tab.sync.submit(name);
    await world.untilListed(tab, 'robot 1', 'robot 2', 'robot 3');
    tab.sync.undo();
    tab.sync.undo();
    tab.sync.redo();
    await world.untilListed(tab, 'robot 1', 'robot 2');
    await world.reloadOrganizer(secondRules);
    await world.untilSaved(tab);
    expect([listed(tab), tab.sync.getSnapshot().canRedo]).toEqual([[], true]);
    tab.sync.undo();
    await world.untilSaved(tab);
    expect(tab.group.state.names).toEqual(['robot 1', 'robot 2', 'no robot 2']);
  });
});

describe('a sent change without an outcome', () => {
  /** The group has Ann's edit of "Cook", unless Ben was first, but she has not heard of that. */
  async function withSentEdit(isBenFirst: boolean): Promise<BoardUsers> {
    const board = await withCards();
    const { ann, ben, time } = board;
    if (isBenFirst) ben.edit('Cook', 'Cook rice');
    await time.pass(5);
    ann.edit('Cook', 'Cook soup');
    await time.pass(5);
    ann.setOnline(false);
    await board.settle();
    expect(ann.group.pending).toMatchObject([{ phase: 'sent' }]);
    return board;
  }

  test('is inverted once it has been applied, and the earlier steps wait for that', async () => {
    const { ann, ben, settle } = await withSentEdit(false);
    ann.sync.undo();
    ann.sync.undo();
    expect(ann.group.pending).toHaveLength(1);
    expect(ann.notices('status')[0]?.text).toContain('keep this page open');
    ann.setOnline(true);
    await settle();
    expect([ben.texts, errors(ann), ann.sync.getSnapshot().state]).toEqual([['Pack'], [], 'saved']);
  });

  test('is withdrawn once it has been refused', async () => {
    const { ann, ben, settle } = await withSentEdit(true);
    ann.sync.undo();
    ann.setOnline(true);
    await settle();
    expect([ben.texts, quotes(ann), ann.sync.getSnapshot().state]).toEqual([['Pack', 'Cook rice'], [], 'saved']);
  });

  test('stays after an undo and a redo, and holds up no later change', async () => {
    const { ann, ben, settle } = await withSentEdit(false);
    ann.sync.undo();
    ann.sync.redo();
    ann.add('Swim');
    ann.sync.undo();
    expect(ann.texts).toEqual(['Pack', 'Cook soup']);
    ann.sync.undo();
    ann.sync.redo();
    ann.sync.redo();
    expect(ann.texts).toEqual(['Pack', 'Cook soup', 'Swim']);
    ann.setOnline(true);
    await settle();
    expect(ben.texts).toEqual(['Pack', 'Cook soup', 'Swim']);
  });
});

describe('a refused change', () => {
  test('is withdrawn instead of an older one, and a redo lists it again', async () => {
    const { ann, ben, settle } = await withRefusedEdit();
    expect(quotes(ann)).toEqual(['Pack a tent']);
    ann.sync.undo();
    await settle();
    expect([ben.texts, quotes(ann)]).toEqual([['Pack food', 'Cook'], []]);
    expect((await ann.database.kept.read(ann.group.id)).rows).toEqual([]);
    ann.sync.redo();
    await settle();
    expect([ben.texts, quotes(ann)]).toEqual([['Pack food', 'Cook'], ['Pack a tent']]);
  });

  test.for([
    ['Discard', ['Pack food']],
    ['Add as a new card', ['Pack food', 'Cook']],
  ] as const)('is no step after "%s"', async ([label, texts]) => {
    const { ann, time, settle } = await withRefusedEdit();
    await time.outcome(press(ann.notices('refused')[0], label));
    await settle();
    ann.sync.undo();
    await settle();
    expect(textsOf(ann.group.state)).toEqual(texts);
  });

  test('is not brought back once its row has been retried during the undo', async () => {
    const { ann, settle } = await withRefusedEdit();
    void press(ann.notices('refused')[0], 'Add as a new card');
    ann.sync.undo();
    await settle();
    ann.sync.redo();
    await settle();
    expect([ann.texts, quotes(ann)]).toEqual([['Pack food', 'Cook', 'Pack a tent'], []]);
  });

  test('is not sent twice if another tab has retried it unnoticed', async () => {
    const world = await TrackedTabs.start();
    const tab = await world.open({ invert: (name) => `no ${name}` });
    world.submitTooLate(tab, 'Ann');
    await world.untilListed(tab, 'Ann');
    await world.organize('open');
    const other = await world.open();
    await world.untilListed(other, 'Ann');
    world.pages.losesBroadcasts = true;
    const retried = press(listed(other)[0], 'Try again');
    tab.sync.undo();
    await world.time.outcome(retried);
    await world.time.pass(3000);
    tab.sync.redo();
    await world.time.pass(3000);
    expect(world.organizer.state.names).toEqual(['Ann']);
  });

  test('stays listed if the disk fails', async () => {
    const { ann, settle } = await withRefusedEdit();
    ann.database.beforeCommit = () => Promise.reject(new RaftError('QUOTA_EXCEEDED', 'the disk is full'));
    ann.sync.undo();
    await settle();
    expect([quotes(ann), errors(ann).length, abilities(ann)]).toEqual([['Pack a tent'], 1, [true, false]]);
  });

  test('takes an undo even if the application has dropped it', async () => {
    const { ann, settle } = await withRefusedEdit(1, { onError: () => false });
    ann.sync.undo();
    await settle();
    expect(ann.texts).toEqual(['Pack food', 'Cook']);
  });

  test('is withdrawn if it was an outdated draft', async () => {
    const { ann, ben, settle } = await withCards();
    ann.sync.draft('Pack').type('Pack a tent');
    ben.edit('Pack', 'Pack food');
    await settle();
    ann.sync.draft('Pack').save();
    ann.sync.undo();
    await settle();
    expect([ann.texts, quotes(ann), ann.sync.getSnapshot().state]).toEqual([['Pack food', 'Cook'], [], 'saved']);
  });

  test('leaves its field if it was refused at once, and returns there', async () => {
    const { ann, settle } = await withCards();
    const long = 'x'.repeat(1001);
    ann.edit('Pack', long);
    ann.sync.undo();
    await settle();
    expect([ann.texts, ann.sync.draft('Pack').getSnapshot(), errors(ann)]).toEqual([['Pack', 'Cook'], undefined, []]);
    ann.sync.redo();
    expect([ann.sync.draft('Pack').getSnapshot(), errors(ann).length]).toEqual([long, 1]);
  });

  test('takes an undo while the notice of `submit` is shown', async () => {
    const { ann } = await withCards();
    ann.add('Pack');
    ann.sync.undo();
    expect([ann.texts, errors(ann)]).toEqual([['Pack', 'Cook'], []]);
    ann.sync.redo();
    expect(errors(ann)).toEqual(['This card is already on the board.']);
  });
});

test('a change whose `invert` throws is not skipped', async () => {
  const world = await TrackedTabs.start();
  const tab = await world.open({ invert: (name) => (name === 'Bob' ? expect.fail() : `no ${name}`) });
  for (const name of ['Ann', 'Bob']) tab.sync.submit(name);
  await world.untilSaved(tab);
  tab.sync.undo();
  expect([tab.group.pending, tab.sync.getSnapshot().notices.at(-1)?.text]).toEqual([
    [],
    expect.stringContaining('cannot be undone'),
  ]);
});

test('without `invert`, or once the group has closed, nothing can be undone', async () => {
  const world = await TrackedTabs.start();
  const [plain, closed] = [await world.open(), await world.open({ invert: (name) => `no ${name}` })];
  for (const { sync } of [plain, closed]) sync.submit('Ann');
  await world.untilSaved(plain, closed);
  closed.group.close();
  for (const { sync, group } of [plain, closed]) {
    sync.undo();
    expect([sync.getSnapshot().canUndo, sync.getSnapshot().canRedo, group.pending]).toEqual([false, false, []]);
  }
});

describe('"Save mine"', () => {
  async function withConflict(text: string): Promise<BoardUsers> {
    const board = await withCards();
    board.ann.sync.draft('Pack').type(text);
    board.ben.edit('Pack', 'Pack food');
    await board.settle();
    return board;
  }

  test('replaces the text that its notice has shown', async () => {
    const { ann, ben, settle } = await withConflict('Pack a tent');
    await press(ann.notices('draft')[0], 'Save mine');
    await settle();
    expect([ben.texts, ann.sync.getSnapshot().state]).toEqual([['Pack a tent', 'Cook'], 'saved']);
  });

  test('does not replace a later one', async () => {
    const { ann, ben, settle } = await withConflict('Pack a tent');
    const [shown] = ann.notices('draft');
    ben.edit('Pack', 'Pack water');
    await settle();
    await press(shown, 'Save mine');
    expect([ann.texts[0], ann.sync.draft('Pack').getSnapshot()]).toEqual(['Pack water', 'Pack a tent']);
    expect(ann.notices('draft')[0]?.text).toContain('Pack water');
  });

  test('leaves a text that is too long in its field, as Enter does', async () => {
    const long = 'x'.repeat(1001);
    const { ann, settle } = await withConflict(long);
    for (const save of [ann.sync.draft('Pack').save, () => void press(ann.notices('draft')[0], 'Save mine')]) {
      save();
      await settle();
      expect([ann.sync.draft('Pack').getSnapshot(), quotes(ann)]).toEqual([long, []]);
      expect(errors(ann)).toEqual([expect.stringContaining('too long')]);
    }
  });
});
