/** Commands that cross an upgrade: a reducer only receives commands of its own version. */
import { describe, expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { Groups } from './groups.ts';
import {
  type Code,
  deployed,
  entriesOf,
  first,
  logOnly,
  reload,
  type Scores,
  second,
  secondWithoutConversions as strict,
  third,
  toSecond,
  version,
} from './score-machines.ts';

const notInForce = { code: 'VERSION_NOT_IN_FORCE', outcome: 'not-done' };
const patient = { timeoutMs: 60_000 };

describe('a tab with a newer machine version, while the majority has the older one', () => {
  test('writes through `revertCommand`, also across two versions', async () => {
    const groups = await deployed({ a: first, b: first, c: third });
    const page = groups.group('c');
    const call = page.propose([5]);
    expect(page.pending).toMatchObject([{ command: [5] }]);
    expect(page.optimistic).toEqual(['1:0', '1:5']);
    expect(await groups.value(call)).toBe(1);
    expect(await entriesOf(groups, 'a')).toEqual(['1:0', '1:5']);
    expect(page.status().versionProblem).toBeUndefined();
  });

  test.each([false, true])(
    'rejects commands with VERSION_NOT_IN_FORCE without `revertCommand`, and reports why (outbox: %s)',
    async (outbox) => {
      const groups = await deployed({ a: first, b: first, c: strict }, { outbox });
      const page = groups.group('c');
      page.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
      expect(page.status().versionProblem).toContain('older version is still open');
      expect(page.status().problem).toBe(page.status().versionProblem);
      const calls = [page.propose({ add: 1 }), page.propose({ add: 2 })].map((call) => call.catch((e: unknown) => e));
      expect(await groups.value(Promise.all(calls))).toMatchObject([notInForce, notInForce]);
      expect(await groups.error(page.propose({ add: 3 }, { timeoutMs: 500 }))).toMatchObject(notInForce);
      expect([await entriesOf(groups, 'a'), page.optimistic]).toEqual([['1:0'], ['1:0']]);

      reload(groups, 'b', strict);
      await groups.until(() => page.status().versionProblem === undefined, 'the upgrade');
      expect(await groups.value(page.propose({ add: 4 }))).toBe(2);
    },
  );

  test('rejects only the command that `revertCommand` cannot convert, and keeps the order of the others', async () => {
    const groups = await deployed({ a: first, b: first, c: second });
    const page = groups.group('c');
    const calls = Promise.allSettled([{ add: 1 }, { reset: true }, { add: 2 }].map((command) => page.propose(command)));
    expect(await groups.value(calls)).toMatchObject([{ value: 1 }, { reason: notInForce }, { value: 1 }]);
    expect(await entriesOf(groups, 'a')).toEqual(['1:0', '1:1', '1:2']);
    expect(page.status().versionProblem).toBeDefined();
  });

  test('rejects a command that exceeds the size limit after `revertCommand` has converted it', async () => {
    const bloating = version(2, { previous: first, revertCommand: () => 'x'.repeat(1024 * 1024) });
    const groups = await deployed({ a: first, b: first, c: bloating });
    expect(await groups.error(groups.group('c').propose(1))).toMatchObject({ code: 'TOO_LARGE', outcome: 'not-done' });
  });
});

describe.each([false, true])('a command that needs the upgrade (outbox: %s)', (outbox) => {
  test.each(['a', 'b'])('takes effect in order when %s upgrades between two commands', async (name) => {
    const groups = await deployed({ a: strict, b: strict, c: first }, { outbox });
    const page = groups.group(name);
    const calls = [page.propose({ add: 1 }), page.upgrade(), page.propose({ add: 2 })];
    expect(page.optimistic).toEqual(['1:0', '2:{"add":1}', '2:{"add":2}']);
    await groups.value(Promise.all(calls));
    expect(await entriesOf(groups, 'a')).toEqual(['1:0', '2:{"add":1}', '2:{"add":2}']);
  });

  test('is not refused while its tab is merely behind', async () => {
    const groups = await deployed({ a: strict, b: strict, c: strict }, { outbox });
    await groups.error(groups.group('c').propose({ add: 1 }));
    groups.loses = ({ kind, to }) => kind === 'AppendEntries' && to === 'c';
    await groups.value(groups.group('a').upgrade());
    const call = groups.group('c').propose({ add: 2 }, patient);
    groups.clock.pass(10_000);
    groups.loses = () => false;
    expect(await groups.value(call)).toBe(2);
  });
});

/** Commits an upgrade that `c` does not receive, and lets `c` propose `commands` meanwhile. */
async function upgradeUnnoticed(
  groups: Scores,
  commands: readonly unknown[],
): Promise<{ readonly outcomes: Promise<unknown[]> }> {
  await groups.value(groups.group('c').barrier());
  groups.loses = ({ kind, to }) => kind === 'AppendEntries' && to === 'c';
  await groups.value(groups.group('b').upgrade());
  const calls = commands.map((command) =>
    groups
      .group('c')
      .propose(command, patient)
      .catch((error: unknown) => error),
  );
  groups.clock.pass(500);
  groups.loses = () => false;
  return { outcomes: Promise.all(calls) };
}

describe.each([
  ['a page', second],
  ['a log-only server', logOnly],
])('a version 1 command that reaches %s after the upgrade', (_, leader) => {
  test('is sent again in its original form by a new page', async () => {
    const groups = await deployed({ a: leader, b: second, c: second });
    const { outcomes } = await upgradeUnnoticed(groups, [{ add: 1 }, { add: 2 }]);
    expect(await groups.value(outcomes)).toEqual([2, 2]);
    expect(await entriesOf(groups, 'b')).toEqual(['1:0', '2:{"add":1}', '2:{"add":2}']);
  });

  test('is not applied when an old tab sent it', async () => {
    const groups = await deployed({ a: leader, b: second, c: first });
    const { outcomes } = await upgradeUnnoticed(groups, [1]);
    expect(await groups.value(outcomes)).toMatchObject([{ code: 'UPGRADE_REQUIRED' }]);
    expect(await entriesOf(groups, 'b')).toEqual(['1:0']);
  });

  test('is migrated from the outbox after a reload, across two versions', async () => {
    const groups = await deployed({ a: leader === second ? third : leader, b: third, c: first }, { outbox: true });
    await upgradeUnnoticed(groups, [1, 2]);
    reload(groups, 'c', third);
    const { restored } = groups.group('c');
    expect(restored).toMatchObject([{ command: [1] }, { command: [2] }]);
    await groups.value(Promise.all(restored.map(({ settled }) => settled)));
    expect(await entriesOf(groups, 'b')).toEqual(['1:0', '3:[1]', '3:[2]']);
  });

  test('fails as outdated without `migrateCommand`, and does not block later commands', async () => {
    const groups = await deployed({ a: leader, b: second, c: first }, { outbox: true });
    await upgradeUnnoticed(groups, [1]);
    reload(groups, 'c', strict);
    const page = groups.group('c');
    const outcomes = Promise.allSettled([...page.restored.map(({ settled }) => settled), page.propose({ add: 2 })]);
    const outdated = { code: 'COMMAND_OUTDATED', outcome: 'not-done' };
    expect(await groups.value(outcomes)).toMatchObject([{ reason: outdated }, { value: 2 }]);
    expect(await entriesOf(groups, 'b')).toEqual(['1:0', '2:{"add":2}']);
  });
});

test('a command that was committed before the upgrade is not repeated from the outbox', async () => {
  const groups = await deployed({ a: second, b: second, c: first }, { outbox: true });
  groups.loses = ({ kind, to }) => kind === 'AppendEntries' && to === 'c';
  groups.group('c').propose(1).catch(String);
  groups.clock.pass(200);
  await groups.value(groups.group('a').upgrade());
  reload(groups, 'c', second);
  groups.loses = () => false;
  expect(await groups.value(Promise.all(groups.group('c').restored.map(({ settled }) => settled)))).toEqual([1]);
  expect(await entriesOf(groups, 'c')).toEqual(['1:0', '1:1']);
});

test('the leader refuses an old-version command that arrives after an uncommitted upgrade entry', async () => {
  const groups = await deployed({ a: second, b: second, c: first });
  groups.loses = ({ kind }) => kind === 'AppendEntriesResponse';
  const upgrade = groups.group('a').upgrade();
  groups.group('c').propose(1).catch(String);
  groups.clock.pass(300);
  groups.loses = () => false;
  await groups.value(upgrade);
  expect(await entriesOf(groups, 'a')).toEqual(['1:0']);
});

test('a new leader refuses an old-version command after an upgrade entry from the previous term', async () => {
  const groups = await deployed({ a: second, b: second, c: first });
  groups.loses = ({ kind, to }) => kind === 'AppendEntriesResponse' || (kind === 'AppendEntries' && to === 'c');
  groups.group('a').upgrade().catch(String);
  groups.clock.pass(100);
  groups.close('a');
  groups.group('c').propose(1).catch(String);
  groups.clock.until(() => groups.leader === 'b', 'b to lead');
  groups.clock.pass(400);
  groups.loses = () => false;
  await groups.until(() => groups.member('c').halted !== null, 'the upgrade');
  expect(await entriesOf(groups, 'b')).toEqual(['1:0']);
});

test('an old-version first command of a new group is not passed to a newer reducer', async () => {
  const groups: Scores = new Groups(second);
  reload(groups, 'c', first);
  groups.gather();
  expect(await groups.error(groups.group('c').propose(1))).toMatchObject({ code: 'UPGRADE_REQUIRED' });
  expect(await entriesOf(groups, 'a')).toEqual([]);
});

describe('with access control', () => {
  const signed = (number: number, options: object = {}): Code =>
    defineMachine({
      name: 'score',
      version: number,
      initial: [] as readonly string[],
      may: 'editor',
      apply: (state, command: unknown, { author }) => ({
        state: [...state, `${author.id} ${number}:${JSON.stringify(command)}`],
        result: number,
      }),
      ...options,
    });
  const original = signed(1);

  test('a command that was signed for the old version is signed again for the new one', async () => {
    const code = signed(2, { previous: original, ...toSecond });
    const groups = await deployed({ 'A.1': code, 'B.1': code, 'C.1': code }, { original });
    groups.loses = ({ kind, to }) => kind === 'AppendEntries' && to === 'C.1';
    await groups.value(groups.group('A.1').upgrade());
    const call = groups.group('C.1').propose({ add: 1 });
    groups.clock.pass(500);
    groups.loses = () => false;
    await groups.value(call);
    expect(await entriesOf(groups, 'A.1')).toEqual(['A 1:0', 'C 2:{"add":1}']);
  });

  test('a new-version command is refused without an upgrade, and applied if an upgrade follows', async () => {
    const code = signed(2, { previous: original });
    const groups = await deployed({ 'A.1': code, 'B.1': code, 'C.1': code }, { original });
    const page = groups.group('B.1');
    expect(await groups.error(page.propose({ add: 1 }))).toMatchObject(notInForce);
    await groups.value(Promise.all([page.propose({ add: 2 }), page.upgrade()]));
    expect(await entriesOf(groups, 'A.1')).toEqual(['A 1:0', 'B 2:{"add":2}']);
  });
});

describe('with proposals that lack the optional field `checkedAt`', () => {
  /** Strips `checkedAt` from the proposals of `c`. */
  const withoutCheckedAt = (message: MemberMessage): boolean =>
    message.kind === 'Propose' && message.from === 'c' && !Reflect.deleteProperty(message, 'checkedAt');

  test('the leader refuses their outdated commands', async () => {
    const groups = await deployed({ a: logOnly, b: second, c: first });
    groups.refuses = withoutCheckedAt;
    await groups.value((await upgradeUnnoticed(groups, [1])).outcomes);
    expect(await entriesOf(groups, 'b')).toEqual(['1:0']);
  });
});
