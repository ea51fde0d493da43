/** Tests `openCluster` with access control: each member is a separate user, whose role a test can change. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { PersonId } from '../../../src/ids.ts';
import { openCluster, type VirtualCluster } from '../../../toolkit/testing/index.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as readonly string[],
  may: 'editor',
  apply: (items: readonly string[], item: string, { author }) => ({
    state: [...items, `${item} by ${author.role}`],
    result: items.length,
  }),
});

type Lists = VirtualCluster<readonly string[], string, number>;
type Member = Lists['members'][number];

async function open(members: number): Promise<{ readonly group: Lists; readonly member: (name: string) => Member }> {
  const group = await openCluster({ machine: list, members });
  const member = (name: string): Member => {
    const found = group.members.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no member ${name}`);
    return found;
  };
  return { group, member };
}

const userOf = ({ group }: Member): PersonId => group.me?.id ?? ('none' as PersonId);

/** Advances virtual time by one second, and returns the result of `call`. */
async function ended<Value>(group: Lists, call: Promise<Value>): Promise<Value> {
  await group.advance(1000);
  return call;
}

test('the first member is the owner, later members are editors, and a member demoted to reader cannot write', async () => {
  const { group, member } = await open(3);
  const a = member('a');
  const b = member('b');
  await a.propose('milk');
  await b.propose('bread');
  await ended(group, a.group.users.setRole(userOf(b), 'reader'));
  await expect(b.propose('eggs')).rejects.toMatchObject({ outcome: 'not-done' });
  await group.untilConverged();
  expect(await member('c').state()).toEqual(['milk by owner', 'bread by editor']);
});

test('a member that was offline while a user was removed learns of the removal when it reopens', async () => {
  const { group, member } = await open(5);
  const owner = member('a');
  const removed = member('b');
  const away = member('e');
  const user = userOf(removed);
  await removed.propose('before');
  await away.close();
  await ended(group, owner.group.users.remove(user));
  await group.until('b is told', ({ stopped }) => stopped?.code === 'REMOVED', [removed]);
  await owner.propose('meanwhile');
  await away.reopen();
  await away.propose('after');
  await removed.close();
  await group.untilConverged();
  const others = group.members.filter((one) => one !== removed);
  for (const { group: seen } of others) expect(seen.users.list.map(({ id }) => id)).not.toContain(user);
  expect(await away.state()).toEqual(['before by editor', 'meanwhile by owner', 'after by editor']);
});

test('P4 an editor cannot remove or demote members, even as the leader, but an owner can remove them', async () => {
  const { group, member } = await open(3);
  const owner = member('a');
  const editor = member('b');
  const other = member('c');
  for (const leader of [owner, editor]) {
    await owner.transferLeadership(leader);
    await group.until('it leads', (status) => status.member.role === 'leader', [leader]);
    for (const target of [owner, other]) {
      await expect(editor.remove(target)).rejects.toMatchObject({ code: 'NOT_ALLOWED', outcome: 'not-done' });
      await expect(editor.demote(target)).rejects.toMatchObject({ code: 'NOT_ALLOWED', outcome: 'not-done' });
    }
  }
  await owner.remove(other);
  await group.until('c is told', ({ stopped }) => stopped?.code === 'REMOVED', [other]);
});
