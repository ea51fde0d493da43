/** Values whose shared parts expand beyond the limit of a command or of presence. */
import { assert, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { defineMachine, Table } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

/** Doubles in size at each of 60 levels, so a copy would never end. */
function doubled(pair: (part: unknown) => unknown): unknown {
  return Array.from({ length: 60 }).reduce(pair, null);
}

const text = 'x'.repeat(2 ** 19);
const oversized = {
  arrays: doubled((part) => [part, part]),
  objects: doubled((part) => ({ left: part, right: part })),
  tables: doubled((part) => new Table<number, unknown>().set(1, part).set(2, part)),
  texts: Array<string>(1000).fill(text),
  keys: Array<object>(1000).fill({ [text]: 0 }),
  bytes: Array<Uint8Array>(1000).fill(new Uint8Array(text.length)),
};

async function open(command?: z.ZodType) {
  const machine = defineMachine<unknown, unknown, null>({
    name: 'last',
    initial: null,
    ...(command && { command }),
    apply: (_: unknown, state: unknown) => ({ state, result: null }),
  });
  const cluster = await openCluster({ machine, members: 1 });
  onTestFinished(() => cluster.close());
  const [member] = cluster.members;
  assert(member);
  return member;
}

test.each(Object.keys(oversized) as (keyof typeof oversized)[])('shared %s are refused', async (kind) => {
  const member = await open();
  await expect(member.propose(oversized[kind])).rejects.toMatchObject({ code: 'TOO_LARGE', outcome: 'not-done' });
  expect(() => member.group.presence.set(oversized[kind])).toThrow(expect.objectContaining({ code: 'TOO_LARGE' }));
});

test('a recursive schema does not copy them first', async () => {
  const tree: z.ZodType = z.lazy(() => z.object({ left: tree, right: tree }).nullable());
  const member = await open(tree);
  await expect(member.propose(oversized.objects)).rejects.toMatchObject({ code: 'TOO_LARGE' });
});

test('the limit applies to what the schema keeps, and shared parts within it are accepted', async () => {
  const member = await open(z.object({ pair: z.array(z.object({ id: z.number() })) }));
  const part = { id: 1 };
  await member.propose({ pair: [part, part], omitted: oversized.texts });
  expect(member.group.state).toEqual({ pair: [part, part] });
});
