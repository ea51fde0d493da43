/** Members whose rules give different results, and the receipts that decide between them. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { defineByteMachine, defineMachine } from '../../src/index.ts';
import { receiptAt } from '../../src/member/receipts/receipt-log.ts';
import { openCluster, type VirtualCluster } from '../../toolkit/testing/index.ts';
import { collectWarnings } from '../warnings.ts';

/** Each engine adds its own letter to a command that ends in `?`. */
const marks = (engine: string, more: object = {}) =>
  defineMachine({
    name: 'marks',
    initial: [] as string[],
    apply: (state, mark: string) => ({ state: [...state, mark.replace('?', engine)], result: null }),
    ...more,
  });

const compacting = { snapshots: { threshold: 4, trailingEntries: 2 } };

async function meet(engines: string, more: object = {}, options: object = {}) {
  collectWarnings();
  const cluster = await openCluster({ machine: marks('x', more), members: engines.length, ...options });
  onTestFinished(() => cluster.close());
  const pages = cluster.members;
  await pages[0]?.propose('first');
  for (const [i, page] of pages.entries())
    if (engines[i] !== 'x') await page.reload({ machine: marks(engines[i] ?? '', more) });
  await cluster.advance(20_000);
  const [ann = expect.fail(), ben = ann, cem = ann] = pages;
  return { cluster, ann, ben, cem, views: () => pages.filter(({ isOpen }) => isOpen).map(viewOf) };
}

type Page = VirtualCluster<string[], string, null>['members'][number];

const viewOf = ({ group }: Page): string => group.status().member.halted?.code ?? group.state.slice(1).join();
const partsOf = ({ group }: Page) => group.control.replica().member.components;

function receiptsOf(page: Page): string[] {
  const { raft } = partsOf(page);
  return Array.from({ length: raft.lastIndex }, (_, i) => receiptAt(raft, i + 1)?.sender ?? []).flat();
}

describe('C42 a member that computes another result than its author', () => {
  test.each([
    ['without roles', {}],
    ['with roles', { may: 'editor' }],
  ])('takes her state, although it leads and is the majority, %s', async (_, more) => {
    const { cluster, ann, ben, cem, views } = await meet('xyy', more);
    await cluster.wait(ann.group.members.transferLeadership(ben.group.memberId));
    await ann.propose('a?');
    await cluster.advance(10_000);
    expect(views()).toEqual(['ax', 'ax', 'ax']);
    await cem.propose('c?');
    await cluster.advance(10_000);
    expect(views()).toEqual(['ax,cy', 'ax,cy', 'ax,cy']);
    expect(await cluster.wait(ben.group.listCopies())).toEqual([]);
  });

  test('C41 builds nothing on its own result, although the leader still holds her receipt', async () => {
    const { cluster, ann, ben, views } = await meet('xyx');
    await ann.propose('a?');
    await cluster.advance(200);
    const outcome = ben.propose('b').then(
      () => viewOf(ben),
      () => 'not saved',
    );
    await cluster.advance(10_000);
    expect(await outcome).not.toContain('ay');
    expect(views()).toEqual(['ax,b', 'ax,b', 'ax,b']);
  });

  test('C41 learns of it from the next leader, if the author has led and crashed', async () => {
    const { cluster, ann, views } = await meet('xyy');
    await cluster.wait(ann.group.members.transferLeadership(ann.group.memberId));
    await ann.propose('a?');
    await cluster.advance(200);
    await ann.crash();
    await cluster.advance(60_000);
    expect(views()).toEqual(['DIVERGED', 'DIVERGED']);
    await ann.reopen();
    await cluster.advance(30_000);
    expect(views()).toEqual(['ax', 'ax', 'ax']);
  });

  test('C41 learns of it from the next leader, if the last one has left with her receipt', async () => {
    const { cluster, ann, ben, cem } = await meet('xyyyy');
    await cluster.wait(ann.group.members.transferLeadership(ben.group.memberId));
    await ann.propose('a?');
    await cluster.advance(200);
    await cluster.isolate(ann);
    await ben.close();
    await cluster.advance(60_000);
    expect(viewOf(cem)).toBe('DIVERGED');
  });

  test('C41 builds nothing on it after it has left with her receipt, and without a successor', async () => {
    const { cluster, ann, ben, views } = await meet('xy');
    await cluster.wait(ann.group.members.transferLeadership(ben.group.memberId));
    await cluster.wait(ben.group.members.demote(ann.group.memberId));
    await ann.propose('a?');
    await cluster.advance(200);
    await cluster.isolate(ann);
    await ann.crash();
    await ben.close();
    await cluster.heal();
    await ben.reopen();
    await cluster.advance(10_000);
    expect(views()).toEqual(['DIVERGED']);
    await ann.reopen();
    await cluster.advance(30_000);
    expect(views()).toEqual(['ax', 'ax']);
  });

  test('C43 stores no snapshot of that result', async () => {
    const { cluster, ann, ben } = await meet('xyx');
    await ann.propose('a?');
    await cluster.advance(200);
    const { snapshot } = partsOf(ben).raft;
    void ben.group.snapshot().catch(() => undefined);
    await cluster.advance(300);
    expect(partsOf(ben).raft.snapshot).toBe(snapshot);
  });

  test('C43 stores none either while her receipt cannot commit', async () => {
    const { cluster, ann, ben, cem } = await meet('xyx');
    await cluster.wait(ann.group.members.transferLeadership(ben.group.memberId));
    await ann.propose('a?');
    await cluster.advance(200);
    await Promise.all([ann.crash(), cem.crash()]);
    await cluster.advance(2000);
    const { snapshot } = partsOf(ben).raft;
    void ben.group.snapshot().catch(() => undefined);
    await cluster.advance(10_000);
    expect(partsOf(ben).raft.snapshot).toBe(snapshot);
  });
});

test('C42 an author who crashes at her result, and returns to a snapshot, keeps a copy', async () => {
  const { cluster, ann, ben } = await meet('xxx', {}, compacting);
  await cluster.wait(ann.group.members.transferLeadership(ben.group.memberId));
  await ann.propose('a');
  await ann.crash();
  for (let i = 0; i < 20; i++) await ben.propose('b');
  await cluster.advance(10_000);
  await ann.reopen();
  await cluster.advance(30_000);
  expect(await cluster.wait(ann.group.listCopies())).toMatchObject([{ isComplete: true }]);
});

test('C42 a result that only a secondary tab has shown stays in a copy', async () => {
  collectWarnings();
  const cluster = await openCluster({ machine: marks('x'), members: 4, tabs: 2 });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail(), , primary = ann, secondary = ann] = cluster.members;
  await ann.propose('first');
  await secondary.reload({ machine: marks('y') });
  await cluster.advance(20_000);
  await secondary.propose('b?');
  expect(viewOf(secondary)).toBe('by');
  while (partsOf(secondary).receipts.sender.isOwing) await cluster.advance(1);
  const frozen = await secondary.freeze();
  await cluster.advance(60_000);
  await cluster.wait(ann.group.acceptReplay());
  await cluster.advance(10_000);
  expect([viewOf(primary), await cluster.wait(primary.group.listCopies())]).toEqual(['bx', []]);
  await frozen.undo();
  await cluster.advance(30_000);
  expect(viewOf(secondary)).toBe('bx');
  expect(await cluster.wait(secondary.group.listCopies())).toHaveLength(1);
});

describe('C44 if nobody who is online has the saved state', () => {
  test('a member that accepts its own overrules the author, who keeps a copy', async () => {
    const { cluster, ann, ben, views } = await meet('xyy');
    await ann.propose('a?');
    await cluster.advance(200);
    await ann.close();
    await cluster.advance(60_000);
    expect(views()).toEqual(['DIVERGED', 'DIVERGED']);
    await cluster.wait(ben.group.acceptReplay());
    await cluster.advance(10_000);
    expect(views()).toEqual(['ay', 'ay']);
    await ann.reopen();
    await cluster.advance(30_000);
    expect(views()).toEqual(['ay', 'ay', 'ay']);
    expect(await cluster.wait(ann.group.listCopies())).toHaveLength(1);
  });

  test('the author keeps a copy if a snapshot skips the receipt that overrules her', async () => {
    const { cluster, ann, ben, views } = await meet('xyy', {}, compacting);
    await ann.propose('a?');
    while (partsOf(ann).receipts.sender.isOwing) await cluster.advance(1);
    await ann.close();
    await cluster.advance(60_000);
    await cluster.wait(ben.group.acceptReplay());
    for (let i = 0; i < 20; i++) await ben.propose('b');
    await cluster.advance(10_000);
    expect(receiptsOf(ben)).not.toContain('overruling');
    await ann.reopen();
    await cluster.advance(30_000);
    expect(views()[0]).toMatch(/^ay,b/);
    expect(await cluster.wait(ann.group.listCopies())).toMatchObject([{ isComplete: true }]);
  });

  test('an editor may not accept', async () => {
    const { cluster, ann, ben } = await meet('xyy', { may: 'editor' });
    await ann.propose('a?');
    await cluster.advance(200);
    await ann.close();
    await cluster.advance(60_000);
    await expect(cluster.wait(ben.group.acceptReplay())).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  });
});

describe('C40 receipts', () => {
  test('are not logged by a member that is alone', async () => {
    const { cluster, ann } = await meet('x');
    await ann.propose('a');
    await cluster.advance(60_000);
    expect(receiptsOf(ann)).toEqual([]);
  });

  test('cost one entry for the commands of a second, and none afterwards', async () => {
    const { cluster, ann, ben } = await meet('xxx');
    const before = receiptsOf(ben).length;
    for (let i = 0; i < 5; i++) await ann.propose(`a${i}`);
    await cluster.advance(60_000);
    expect(receiptsOf(ben).slice(before)).toEqual(['author']);
  });

  test('do not count as a change', async () => {
    const { cluster, ann, ben } = await meet('xxx');
    await ann.propose('a');
    const { changedAt } = ann.group;
    await cluster.advance(60_000);
    expect([ann.group.changedAt, ben.group.changedAt]).toEqual([changedAt, changedAt]);
  });

  test('come from a stand-in after a scheduled command', async () => {
    const due = (state: string[]) => (state.at(-1) === 'timer' ? { at: 0, command: 'due?' } : null);
    const { cluster, ann, views } = await meet('xyx', { due });
    await ann.propose('timer');
    await cluster.advance(60_000);
    expect(receiptsOf(ann).at(-1)).toMatch(/stand-in|author/);
    expect(new Set(views())).toSatisfy((all: Set<string>) => all.size === 1 && !all.has('DIVERGED'));
  });
});

test('K27 an author keeps her state after her engine has changed', async () => {
  const { cluster, ann } = await meet('x');
  await ann.propose('a?');
  await cluster.advance(2000);
  await ann.reload({ machine: marks('y') });
  await cluster.advance(2000);
  expect(viewOf(ann)).toBe('ax');
});

describe('C42 a byte machine', () => {
  const adding = (factor: number) =>
    defineByteMachine({
      name: 'sum',
      create() {
        let sum = 0;
        return {
          get state() {
            return sum;
          },
          apply(command) {
            sum += factor * command.byteLength;
            return command;
          },
          snapshot: () => [new TextEncoder().encode(String(sum))],
          restore: (sections) => void (sum = Number(new TextDecoder().decode([...sections][0]))),
          digest: () => sum,
        };
      },
    });

  async function start(factor: number, options: object = {}) {
    const warnings = collectWarnings();
    const cluster = await openCluster({ machine: adding(1), members: 3, ...options });
    onTestFinished(() => cluster.close());
    const [ann = expect.fail(), ben = ann, cem = ann] = cluster.members;
    for (const page of [ben, cem]) await page.reload({ machine: adding(factor) });
    await cluster.advance(20_000);
    const views = () => cluster.members.map(({ group }) => group.status().member.halted?.code ?? group.state);
    return { cluster, ann, ben, warnings, views };
  }

  test("takes the author's state, although it leads and is the majority", async () => {
    const { cluster, ann, ben, views } = await start(10);
    await cluster.wait(ann.group.members.transferLeadership(ben.group.memberId));
    await ann.propose(Uint8Array.of(1));
    await cluster.advance(10_000);
    expect(views()).toEqual([1, 1, 1]);
    await ben.propose(Uint8Array.of(1));
    await cluster.advance(10_000);
    expect(views()).toEqual([11, 11, 11]);
  });

  test('never stops with equal rules, whatever lies between a command and its receipt', async () => {
    const { cluster, warnings, views } = await start(1);
    for (let round = 0; round < 20; round++) {
      const burst = cluster.members.flatMap(({ group }) =>
        Array.from({ length: 20 }, () => group.propose(Uint8Array.of(1))),
      );
      await cluster.wait(Promise.all(burst));
      await cluster.advance(round * 100);
    }
    await cluster.advance(10_000);
    expect([views(), warnings]).toEqual([[1200, 1200, 1200], []]);
  });

  test('C43 compacts its log while it is too busy to compare any receipt', async () => {
    const { cluster, ann } = await start(1, { ...compacting, earlyCommit: false });
    const pages = cluster.members;
    // A commit then takes longer than the leader holds a receipt, so the log always has an unapplied one.
    for (const [i, page] of pages.entries()) await cluster.slow(page, pages.at(i - 1) ?? ann, 800);
    const proposals: Promise<unknown>[] = [];
    for (let i = 0; i < 100; i++) {
      proposals.push(ann.group.propose(Uint8Array.of(1)));
      await cluster.advance(300);
    }
    for (const { group } of pages) {
      const { snapshot, appliedIndex } = group.control.replica().member.components.raft;
      expect(snapshot?.index).toBeGreaterThan(appliedIndex / 2);
    }
    await cluster.wait(Promise.all(proposals));
  });
});
