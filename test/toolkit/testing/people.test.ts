/** `openCluster` with a machine that has `may`: each member is a person, whose rights a test can change. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/reducer.ts';
import type { PersonId } from '../../../src/features/access-control/operations.ts';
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

const personOf = ({ group }: Member): PersonId => group.me?.id ?? ('none' as PersonId);

/** Lets time pass until the call has ended. */
async function ended<Value>(group: Lists, call: Promise<Value>): Promise<Value> {
  await group.advance(1000);
  return call;
}

test('the first member owns the group, the others come by its invite, and rights end where they are taken', async () => {
  const { group, member } = await open(3);
  const [a, b] = [member('a'), member('b')];
  await a.propose('milk');
  await b.propose('bread');
  await ended(group, a.group.people.setRole(personOf(b), 'reader'));
  await expect(b.propose('eggs')).rejects.toMatchObject({ outcome: 'not-done' });
  await group.untilConverged();
  expect(await member('c').state()).toEqual(['milk by owner', 'bread by editor']);
});

test('a person is removed while another of five is away, who comes back and knows it', async () => {
  const { group, member } = await open(5);
  const [owner, removed, away] = [member('a'), member('b'), member('e')];
  const person = personOf(removed);
  await removed.propose('before');
  await away.close();
  await ended(group, owner.group.people.remove(person));
  await group.until('b is told', ({ stopped }) => stopped?.code === 'REMOVED', [removed]);
  await owner.propose('meanwhile');
  await away.reopen();
  await away.propose('after');
  await removed.close();
  await group.untilConverged();
  const others = group.members.filter((one) => one !== removed);
  for (const { group: seen } of others) expect(seen.people.list.map(({ id }) => id)).not.toContain(person);
  expect(await away.state()).toEqual(['before by editor', 'meanwhile by owner', 'after by editor']);
});

test('P4 only an owner removes, bans or demotes members, whoever leads', async () => {
  const { group, member } = await open(3);
  const [owner, editor, other] = [member('a'), member('b'), member('c')];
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
