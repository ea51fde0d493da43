/** A page whose rules do not reproduce its sealed state halts, and keeps its data until one of the ways out (C36). */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { VirtualDatabase } from '../../toolkit/testing/virtual/virtual-database.ts';
import { unsealed } from '../released/unsealed.ts';
import { collectWarnings } from '../warnings.ts';

const course = (limit: number, more: { version?: number; initial?: string[]; may?: () => boolean } = {}) =>
  defineMachine({
    name: 'course',
    initial: [] as string[],
    apply(names: string[], name: string) {
      if (names.length >= limit) throw new Error('The course is full.');
      return { state: [...names, name], result: null };
    },
    ...(more as object),
  });

type Course = ReturnType<typeof course>;

/** A threshold turns checkpoints off, as a large state does, so that each page load replays the commands. */
const replaying = { snapshots: { threshold: 10_000 } };

const everybody = ['Ann', 'Ben', 'Cem'];

async function signUp(machine: Course = course(3), members = 1) {
  const warnings = collectWarnings();
  const cluster = await openCluster({ machine, members, ...replaying });
  onTestFinished(() => cluster.close());
  const [ann] = cluster.members;
  if (ann === undefined) throw new Error('the cluster has no member');
  for (const name of everybody) await ann.propose(name);
  await cluster.advance(10_000);
  const deploy = async (code: Course, page = ann): Promise<void> => {
    if (page.isOpen) await page.crash();
    await page.reopen({ machine: code });
    await cluster.advance(30_000);
  };
  return { cluster, ann, deploy, warnings };
}

type Page = Awaited<ReturnType<typeof signUp>>['ann'];

const view = ({ group }: Page) => [group.status().member.halted?.code, group.state];

/** Marks each name with a number that the module draws whenever a page loads it. */
function withModuleVariable(): Course {
  const drawn = Math.random();
  const apply = (names: string[], name: string) => ({ state: [...names, `${name} ${drawn}`], result: null });
  return defineMachine({ name: 'course', initial: [] as string[], apply });
}

describe('C36 a page whose rules do not reproduce its sealed state', () => {
  test.each([
    ['an edited reducer', course(3), course(2)],
    ['another initial', course(3), course(4, { initial: ['Teacher'] })],
    ['an edited reducer with roles', course(3, { may: () => true }), course(2, { may: () => true })],
  ])('halts for %s, and writes nothing until the right rules are back', async (_, right, wrong) => {
    const { cluster, ann, deploy, warnings } = await signUp(right);
    for (let load = 0; load < 2; load++) {
      await deploy(wrong);
      const { halted, replayDifference, lastIndex } = ann.group.status().member;
      expect([halted?.code, replayDifference?.isRefused]).toEqual(['DIVERGED', true]);
      expect(halted?.message).toMatch(/deploy the earlier code.*`previous`.*`initial` varies.*acceptReplay/);
      await expect(ann.propose('Dora')).rejects.toMatchObject({ code: 'DIVERGED', outcome: 'not-done' });
      await expect(cluster.wait(ann.group.snapshot())).rejects.toMatchObject({ code: 'DIVERGED' });
      await cluster.advance(120_000);
      expect([ann.group.status().member.lastIndex, ann.group.describe().lastSnapshot]).toEqual([lastIndex, null]);
    }
    expect(warnings).toHaveLength(2);
    await deploy(right);
    expect(view(ann)).toEqual([undefined, everybody]);
    expect(ann.group.status().member.replayDifference).toBeUndefined();
  });

  test('takes no snapshot of its own accord', async () => {
    const { cluster, ann, deploy } = await signUp(course(100));
    await cluster.wait(ann.group.snapshot());
    await Promise.all(Array.from({ length: 60 }, (_, i) => ann.propose(`Guest ${i}`)));
    await cluster.advance(10_000);
    // Together with these, an idle member has enough commands for a snapshot.
    await Promise.all(Array.from({ length: 10 }, (_, i) => ann.propose(`Late ${i}`)));
    await ann.close();
    await deploy(course(2));
    await deploy(course(100));
    expect(ann.group.state).toHaveLength(73);
  });

  test('shows what its rules make of the whole log, also if `initial` differs right after the first command', async () => {
    const cluster = await openCluster({ machine: course(3), members: 1 });
    onTestFinished(() => cluster.close());
    collectWarnings();
    for (const page of cluster.members) {
      await Promise.all([page.propose('Ann'), page.propose('Ben')]);
      await page.crash();
      await page.reopen({ machine: course(3, { initial: ['Teacher'] }) });
      expect(view(page)).toEqual(['DIVERGED', ['Teacher', 'Ann', 'Ben']]);
    }
  });

  test('does not halt for another `initial` before the first command', async () => {
    const may = (): boolean => true;
    const cluster = await openCluster({ machine: course(3, { may }), members: 1 });
    onTestFinished(() => cluster.close());
    for (const page of cluster.members) {
      await cluster.advance(10_000);
      await page.reload({ machine: course(3, { may, initial: ['Teacher'] }) });
      await page.propose('Ann');
      await page.crash();
      await page.reopen();
      await cluster.advance(1000);
      expect(view(page)).toEqual([undefined, ['Teacher', 'Ann']]);
    }
  });

  test('halts for the last command before a crash, however many came before', async () => {
    const { cluster, ann, deploy } = await signUp(course(20));
    for (let i = 0; i < 6; i++) {
      await ann.propose(`Guest ${i}`);
      await cluster.advance(10_000);
    }
    await deploy(course(8));
    expect(view(ann)[0]).toBe('DIVERGED');
  });

  test.each([2, 3])('downloads the state from one of %i members that can repair it', async (members) => {
    const { cluster, deploy } = await signUp(course(3), members);
    for (const page of cluster.members.slice(0, 1)) {
      await deploy(course(2), page);
      expect(view(page)).toEqual([undefined, everybody]);
      await deploy(course(2), page);
      expect(view(page)).toEqual([undefined, everybody]);
    }
  });

  test('C42 stops a newcomer with the same rules too, whose replay must not become the state of the group', async () => {
    const { cluster, ann, deploy } = await signUp();
    await deploy(course(2));
    const newcomer = await cluster.join({ machine: course(2) });
    await cluster.advance(30_000);
    expect([view(ann)[0], view(newcomer)[0]]).toEqual(['DIVERGED', 'DIVERGED']);
    await deploy(course(3));
    expect(view(ann)).toEqual([undefined, everybody]);
    await deploy(course(3), cluster.members[1]);
    expect(cluster.members.map(view)).toEqual(Array(2).fill([undefined, everybody]));
  });

  test('C44 continues with a member that has accepted the same state', async () => {
    const { cluster, ann, deploy } = await signUp(course(3), 3);
    for (const page of cluster.members) await page.crash();
    for (const page of cluster.members) await deploy(course(2), page);
    await cluster.wait(ann.group.acceptReplay());
    await cluster.advance(120_000);
    expect(cluster.members.map(view)).toEqual(Array(3).fill([undefined, ['Ann', 'Ben']]));
  });

  test('stays halted beside other halted pages, until one of them has the right rules', async () => {
    const { cluster, deploy } = await signUp(course(3), 3);
    for (const page of cluster.members) await page.crash();
    for (const page of cluster.members) await deploy(course(2), page);
    expect(cluster.members.map(view)).toEqual(Array(3).fill(['DIVERGED', ['Ann', 'Ben']]));
    await deploy(course(3));
    expect(cluster.members.map(view)).toEqual(Array(3).fill([undefined, everybody]));
  });
});

describe('C36 a stored group', () => {
  const stamping = (limit: number): Course =>
    defineMachine({
      name: 'course',
      initial: [] as string[],
      apply(names: string[], name: string) {
        if (names.length >= limit) throw new Error('The course is full.');
        return { state: [...names, `${name} ${Math.random()}`], result: null };
      },
    });

  test('is never locked out by a command from before its seal, and halts for a later one', async () => {
    const { cluster, ann, deploy } = await signUp(unsealed(stamping(9)));
    await deploy(stamping(9));
    expect(ann.group.status().member).toMatchObject({ halted: null, replayDifference: { isRefused: false } });
    await ann.propose('Dora');
    await cluster.advance(1000);
    const { state } = ann.group;
    await deploy(stamping(9));
    expect(view(ann)).toEqual([undefined, state]);
    await deploy(stamping(3));
    expect(view(ann)).toEqual(['DIVERGED', state.slice(0, 3)]);
  });

  test('only reports an edit while it is unsealed', async () => {
    const { ann, deploy } = await signUp(unsealed(course(3)));
    await deploy(unsealed(course(2)));
    expect(view(ann)).toEqual([undefined, ['Ann', 'Ben']]);
    expect(ann.group.status().member.replayDifference?.message).toMatch(/`initial` varies.*new `version`.*locale/);
  });
});

describe('C36 a version without `previous`', () => {
  test.each([false, true])('halts a returning page until `previous` is back (snapshot: %s)', async (hasSnapshot) => {
    const { cluster, ann, deploy } = await signUp(course(4));
    if (hasSnapshot) await cluster.wait(ann.group.snapshot());
    await ann.propose('Dora');
    await cluster.advance(10_000);
    await deploy(course(2, { version: 2 }));
    expect(ann.group.status().member.halted?.message).toContain('version 1 in `previous`');
    await deploy(course(4));
    expect(view(ann)).toEqual([undefined, [...everybody, 'Dora']]);
  });

  test("gives a newcomer the group's state, and never its own", async () => {
    const { cluster, ann } = await signUp();
    const newcomer = await cluster.join({ machine: course(2, { version: 2 }) });
    expect([
      ['DIVERGED', ['Ann', 'Ben']],
      [undefined, everybody],
    ]).toContainEqual(view(newcomer));
    await cluster.advance(30_000);
    expect([view(ann), view(newcomer)]).toEqual(Array(2).fill([undefined, everybody]));
  });

  test('lets a newcomer in whose reducer reaches the same state', async () => {
    const { cluster, warnings } = await signUp();
    expect(view(await cluster.join({ machine: course(5, { version: 2 }) }))).toEqual([undefined, everybody]);
    expect(warnings).toEqual([]);
  });
});

describe('C36 acceptReplay', () => {
  test('fails without a halt', async () => {
    const { cluster, ann } = await signUp();
    await expect(cluster.wait(ann.group.acceptReplay())).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
  });

  test.each([false, true])('continues for good, and keeps one copy (roles: %s)', async (hasRoles) => {
    const more = hasRoles ? { may: () => true } : {};
    const { cluster, ann, deploy } = await signUp(course(3, more));
    const edited = course(4, { ...more, initial: ['Teacher', 'Tutor'] });
    await deploy(edited);
    await cluster.wait(Promise.all([ann.group.acceptReplay(), ann.group.acceptReplay()]));
    await expect(ann.propose('Dora')).rejects.toMatchObject({ code: 'REJECTED' });
    await deploy(edited);
    expect(view(ann)).toEqual([undefined, ['Teacher', 'Tutor', 'Ann', 'Ben']]);
    expect(await cluster.wait(ann.group.listCopies())).toMatchObject([{ commands: [], isComplete: false }]);
  });

  test('ends the halt after a module variable, for which no right rules exist', async () => {
    const { cluster, ann, deploy } = await signUp(withModuleVariable());
    await deploy(withModuleVariable());
    const [code, state] = view(ann);
    expect(code).toBe('DIVERGED');
    await cluster.wait(ann.group.acceptReplay());
    await deploy(withModuleVariable());
    expect(view(ann)).toEqual([undefined, state]);
  });

  test('stays halted if the copy cannot be stored', async () => {
    const { cluster, ann, deploy } = await signUp();
    await deploy(course(2));
    const failing = vi.spyOn(VirtualDatabase.prototype, 'addGroup').mockRejectedValue(new Error('full'));
    onTestFinished(() => failing.mockRestore());
    await expect(cluster.wait(ann.group.acceptReplay())).rejects.toThrow('full');
    expect(view(ann)[0]).toBe('DIVERGED');
    await deploy(course(3));
    expect(view(ann)).toEqual([undefined, everybody]);
  });

  test('after a crash at any step, has either halted again or continued with one copy', async () => {
    const seen = new Set<string>();
    for (let ms = 0; !seen.has('continued with 1'); ms++) {
      const { cluster, ann, deploy } = await signUp();
      await deploy(course(2));
      ann.group.acceptReplay().catch(() => undefined);
      if (ms > 0) await cluster.advance(ms - 1);
      await deploy(course(2));
      const isHalted = view(ann)[0] !== undefined;
      seen.add(`${isHalted ? 'halted' : 'continued'} with ${(await cluster.wait(ann.group.listCopies())).length}`);
      if (isHalted) await cluster.wait(ann.group.acceptReplay());
      expect(view(ann)).toEqual([undefined, ['Ann', 'Ben']]);
      expect(await cluster.wait(ann.group.listCopies())).toHaveLength(1);
      await cluster.close();
    }
    expect(seen).toEqual(new Set(['halted with 0', 'halted with 1', 'continued with 1']));
  });
});
