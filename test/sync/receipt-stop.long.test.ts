/** What the user of a page sees and keeps when a receipt stops it, or replaces its state (C42). */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { deleteStored } from '../../src/host/delete-stored.ts';
import { contextOf } from '../../src/host/feature-context.ts';
import { StoredCopy } from '../../src/host/stored-copy.ts';
import { storedGroup } from '../../src/host/stored-groups.ts';
import type { GroupId } from '../../src/ids.ts';
import { defineMachine } from '../../src/index.ts';
import type { SomeGroup, SomeOptions } from '../../src/sync/context.ts';
import type { LinkOutlets } from '../../src/sync/environment.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import { openCluster, type VirtualClusterOptions, type VirtualMember } from '../../toolkit/testing/index.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { storedTexts } from '../host/stored-texts.ts';
import { collectWarnings } from '../warnings.ts';
import { VirtualPages } from './virtual-page.ts';

type Member = VirtualMember<string[], string, null>;
type Options = Partial<VirtualClusterOptions<string[], string, null>>;

/** An old browser lacks a built-in that the rules need for a loan. */
const lending = (browser: 'new' | 'old', hasRoles = false) =>
  defineMachine({
    name: 'lending',
    initial: [] as string[],
    ...({ may: hasRoles ? 'editor' : undefined } as object),
    apply(items: string[], item: string) {
      if (item.startsWith('loan') && browser === 'old') throw new TypeError('Object.groupBy is not a function');
      return {
        state: item.startsWith('-') ? items.filter((one) => one !== item.slice(1)) : [...items, item],
        result: null,
      };
    },
  });

const waits = 'gets another result than the saved list, and is waiting for it';
const saved = 'saved: All changes are saved';

/** Ann has a new browser, and Ben an old one. Both pages are closed at first. */
async function neighbours({ hasRoles = false, ...options }: Options & { hasRoles?: boolean } = {}) {
  collectWarnings();
  const hosted = options.server === undefined;
  const cluster = await openCluster({ machine: lending('new', hasRoles), members: 2, hosted, ...options });
  onTestFinished(() => cluster.close());
  const [ann = expect.fail(), ben = expect.fail()] = cluster.members;
  await ann.propose('rake');
  await cluster.advance(3000);

  /** Loads a page with its sync status. */
  async function visit(member: Member, browser: 'new' | 'old', sync: SomeOptions = {}) {
    if (member.isOpen) await member.close();
    await member.reopen({ machine: lending(browser, hasRoles) });
    const group = member.group as SomeGroup;
    const { clock } = group.control;
    const page = new VirtualPages().open(clock instanceof ProcessClock ? clock : expect.fail());
    const outlets: LinkOutlets = { addressOf: String, copy: vi.fn(), download: vi.fn(), newGroup: () => null };
    const copies: unknown[] = [];
    const copy = (state: unknown): void => void copies.push(state);
    const tracker = trackerOf(
      group,
      { noun: 'list', describe: String, copy, ...sync },
      Object.assign(page, { outlets }),
    );
    tracker.subscribe(() => undefined);
    await cluster.advance(4000);
    const notices = () => tracker.getSnapshot().notices.filter(({ kind }) => kind !== 'people');
    const actions = () => notices().flatMap((notice) => notice.actions);
    return {
      page,
      copies,
      tracker,
      text: () =>
        `${tracker.getSnapshot().state}: ${notices()
          .map(({ text }) => text)
          .join('\n')}`,
      buttons: () => actions().map(({ label }) => label),
      async press(label: string) {
        const action = actions().find((one) => one.label === label) ?? expect.fail(`no button "${label}"`);
        expect(await cluster.wait(action.run())).toBeUndefined();
        await cluster.advance(4000);
      },
    };
  }

  /** Ann's receipt reaches the log, but her state does not reach the server. */
  async function borrowAndVanish(): Promise<void> {
    if (ben.isOpen) await ben.close();
    await ann.propose('loan');
    await cluster.advance(4000);
    await ann.crash();
    await cluster.advance(10_000);
  }
  const copiesOf = ({ group }: Member) => cluster.wait(group.listCopies());
  return { cluster, ann, ben, visit, borrowAndVanish, copiesOf };
}

const databaseOf = ({ group }: Member) => contextOf(group).platform.database;

/** Deletes a group as `signOut` does, and resolves with the losses for which it would need `discard`. */
async function signOut(member: Member): Promise<{ copiesAtRisk: GroupId[]; left: unknown[] }> {
  const database = databaseOf(member);
  const { id } = member.group;
  const found = await StoredCopy.find(database, { group: id, serverKey: null, rooms: [] });
  const losses = await Promise.all(found.filter(({ group }) => group !== id).map((copy) => copy.loss()));
  await member.close();
  for (const copy of found) await copy.delete(true);
  return { copiesAtRisk: losses.flatMap((loss) => loss?.group ?? []), left: [...(await database.groups())] };
}

describe('C42 a page that a receipt has stopped', () => {
  test('shows a wait, and continues without a notice or a copy when the author returns', async () => {
    const { cluster, ann, ben, visit, borrowAndVanish, copiesOf } = await neighbours();
    await borrowAndVanish();
    const his = await visit(ben, 'old');
    expect(his.text()).toMatch(new RegExp(`^blocked: .*${waits}`));
    expect(his.buttons()).toEqual(['Download a backup', 'Copy to a new list', 'Continue anyway']);

    await ann.reopen();
    await cluster.advance(8000);
    expect([his.text(), ben.group.state]).toEqual([saved, ['rake', 'loan']]);
    expect(await copiesOf(ben)).toEqual([]);
  });

  test('offers a reload once the site has other code', async () => {
    const { cluster, ben, visit, borrowAndVanish } = await neighbours();
    await borrowAndVanish();
    let build: string | false = false;
    const his = await visit(ben, 'old', { checkForUpdate: () => Promise.resolve(build), canReload: () => false });
    expect(his.buttons()).not.toContain('Reload');
    build = 'fixed';
    await cluster.advance(10_000);
    expect(his.buttons()).toContain('Reload');
  });

  test.each([false, true])('sends the changes made meanwhile in their order (reload: %s)', async (reloads) => {
    const { cluster, ann, ben, visit, borrowAndVanish } = await neighbours();
    await borrowAndVanish();
    let his = await visit(ben, 'old');
    for (const item of ['saw', '-saw', 'hose']) expect(his.tracker.submit(item).error).toBeUndefined();
    await expect(ben.propose('direct')).rejects.toMatchObject({ code: 'DIVERGED', outcome: 'not-done' });
    await cluster.advance(5000);
    if (reloads) his = await visit(ben, 'old');
    expect(his.text()).toMatch(/waiting for it.*\(3 unsaved changes\)$/);

    await ann.reopen();
    await cluster.advance(8000);
    expect([his.text(), ann.group.state]).toEqual([saved, ['rake', 'loan', 'hose']]);
    expect(ben.group.state).toEqual(ann.group.state);
  });

  test('refuses a change at once if it has no outbox', async () => {
    const { ben, visit, borrowAndVanish } = await neighbours({ outbox: false });
    await borrowAndVanish();
    expect((await visit(ben, 'old')).tracker.submit('saw').error).toMatchObject({ code: 'DIVERGED' });
  });

  test.each(['editor', 'reader'] as const)(
    'lets a user with the role %s copy the list, but not replace it',
    async (role) => {
      const { cluster, ann, ben, visit, borrowAndVanish } = await neighbours({ hasRoles: true });
      await cluster.wait(ann.group.users.setRole(ben.group.me?.id ?? expect.fail(), role));
      await borrowAndVanish();
      const his = await visit(ben, 'old');
      expect(his.text()).toMatch(new RegExp(`${waits}.*ask an owner`));
      expect(his.buttons()).toEqual(['Download a backup', 'Copy to a new list']);
      await expect(cluster.wait(ben.group.acceptReplay())).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
      await his.press('Copy to a new list');
      expect(his.copies).toEqual([['rake']]);
    },
  );

  test('lets an owner continue', async () => {
    const { cluster, ann, ben, visit, borrowAndVanish } = await neighbours({ hasRoles: true });
    await cluster.wait(ann.group.users.setRole(ben.group.me?.id ?? expect.fail(), 'owner'));
    await borrowAndVanish();
    const his = await visit(ben, 'old');
    his.tracker.submit('saw');
    await his.press('Continue anyway');
    expect([ben.group.status().member.halted, ben.group.state]).toEqual([null, ['rake', 'saw']]);
    expect(his.text()).toContain('earlier copy of this list');
  });
});

describe('C42 a page that loses a result', () => {
  async function overruled(options: Parameters<typeof neighbours>[0] = {}, sync: SomeOptions = {}) {
    const world = await neighbours(options);
    const { cluster, ann, ben, visit } = world;
    await world.borrowAndVanish();
    await (await visit(ben, 'old')).press('Continue anyway');
    await ben.propose('saw');
    await cluster.advance(5000);
    return { ...world, hers: await visit(ann, 'new', sync) };
  }

  test('tells its user, and offers the copy until she discards it', async () => {
    const { ann, visit, hers, copiesOf } = await overruled();
    expect(ann.group.state).toEqual(['rake', 'saw']);
    const told = /^problem: This list looked different here.*\n.*from before it was replaced/;
    expect(hers.text()).toMatch(told);
    const again = await visit(ann, 'new');
    expect(again.text()).toMatch(told);
    expect(again.buttons()).toEqual(['Dismiss', 'Download the earlier copy', 'Open as a new list', 'Discard']);
    await again.press('Open as a new list');
    expect(again.copies).toEqual([['rake', 'loan']]);
    await again.press('Discard');
    await again.press('Dismiss');
    expect([again.text(), await copiesOf(ann)]).toEqual([saved, []]);
  });

  test('offers the result again with `lostChanges`', async () => {
    const lostChanges = (now: unknown, then: unknown) =>
      (then as string[])
        .filter((item) => !(now as string[]).includes(item))
        .map((item) => ({ command: item, label: item, isDoubtful: false }));
    const { hers } = await overruled({}, { lostChanges });
    const choices = hers.tracker.getSnapshot().notices.flatMap((notice) => notice.choices ?? []);
    expect(choices.map(({ label }) => label)).toEqual(['loan']);
  });

  test('needs `discard` to sign out, which deletes the copy', async () => {
    const { ann, copiesOf } = await overruled();
    const copies = (await copiesOf(ann)).map(({ id }) => id);
    expect(copies).toHaveLength(1);
    expect(await signOut(ann)).toEqual({ copiesAtRisk: copies, left: [] });
  });
});

describe('C42 the copy of a state that no receipt has confirmed', () => {
  const snapshots = { threshold: 10, trailingEntries: 0 };

  /** Ben's page closes before his receipt is in his log, and returns after Ann has compacted hers. */
  async function skip({ cluster, ann, ben, visit }: Awaited<ReturnType<typeof neighbours>>) {
    await ben.propose('saw');
    await ben.close();
    for (let count = 0; count < 15; count++) await ann.propose('-nothing');
    await cluster.advance(10_000);
    return visit(ben, 'new');
  }

  test('alarms nobody, holds up no sign-out, and goes with it', async () => {
    const world = await neighbours({ hosted: false, snapshots });
    const his = await skip(world);
    expect(await world.copiesOf(world.ben)).toMatchObject([{ commands: [], isComplete: true }]);
    expect([his.text(), his.buttons()]).toEqual([saved, []]);
    expect((await storedGroup(databaseOf(world.ben), lending('new'))).group).toBe(world.ben.group.id);
    expect(await signOut(world.ben)).toEqual({ copiesAtRisk: [], left: [] });
  });

  test('does not outlast a group that is forgotten', async () => {
    const world = await neighbours({ hosted: false, snapshots });
    await skip(world);
    const database = databaseOf(world.ben);
    const { id } = world.ben.group;
    await world.ben.close();
    expect(await database.groups()).toHaveLength(2);
    await deleteStored({ database }, 'forget', id);
    expect(await database.groups()).toEqual([]);
  });

  test('gives way to later ones', async () => {
    const world = await neighbours({ hosted: false, snapshots });
    const made = new Set<GroupId>();
    for (let visit = 0; visit < 4; visit++) {
      await skip(world);
      for (const { id } of await world.copiesOf(world.ben)) made.add(id);
    }
    expect(made.size).toBe(4);
    expect((await world.copiesOf(world.ben)).map(({ id }) => id)).toEqual([...made].slice(-3));
  });
});

test.each(['waits', 'has continued'])(
  'P45 an erasure deletes the copies and checkpoints of a page that %s',
  async (page) => {
    const world = await neighbours({ hasRoles: true, server: true, users: ['ann', 'ben'] });
    const { cluster, ann, ben, visit, copiesOf } = world;
    const machine = lending('new', true);
    const withBackend = (step: (group: Member['group']) => Promise<unknown>) =>
      cluster.server.run(async (flotilla) => {
        await using group = await flotilla.open({ name: 'test', machine });
        await step(group);
      });
    await withBackend((group) => group.users.setRole('ben', 'owner'));
    for (const item of ['<secret>', '-<secret>']) {
      await ben.propose(item);
      await cluster.advance(15_000);
    }
    await world.borrowAndVanish();
    const his = await visit(ben, 'old');
    expect(await storedTexts(ben.group, ['<secret>'])).toEqual(['<secret>']);
    if (page === 'has continued') await his.press('Continue anyway');
    await withBackend((group) => group.users.erase('eve'));
    await ann.reopen();
    await cluster.advance(15_000);
    expect([await storedTexts(ben.group, ['<secret>']), await copiesOf(ben)]).toEqual([[], []]);
  },
);
