/** Runs the rescue of the guide to manual versions, after a reducer was edited and deployed without a version. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { assert, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { defineMachine, type Group } from '../../../src/index.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { scriptDirectory } from '../../compiled-command.ts';

type Cards = Group<string[], { id: string }, null>;

async function rescueOfTheGuide(): Promise<(damaged: Cards, fresh: Cards) => Promise<void>> {
  const guide = readFileSync('docs/guides/manual-versions.md', 'utf8');
  const [, code = ''] = /^(export async function rescue[^]*?)^```$/m.exec(guide) ?? [];
  const folder = scriptDirectory('rescue');
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${folder}/rescue.ts`, code);
  const module = (await import(/* @vite-ignore */ resolve(folder, 'rescue.ts'))) as { rescue: never };
  return module.rescue;
}

const schema = z.object({ id: z.string() });
const boardWith = (command: z.ZodType<{ id: string }>) =>
  defineMachine({
    name: 'board',
    initial: [] as string[],
    command,
    apply(cards, { id }) {
      if (cards.includes(id)) throw new Error('duplicate');
      return { state: [...cards, id], result: null };
    },
  });

test.each([false, true])('copies the cards that a field with a default has emptied (server: %s)', async (server) => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const original = boardWith(schema);
  // A threshold turns checkpoints off, so the edited rules run the stored commands.
  const snapshots = { threshold: 10_000 };
  const cluster = await openCluster({ machine: original, members: 2, hosted: server, snapshots });
  const [ann, ben] = cluster.members;
  assert(ann && ben);
  for (const id of ['pack', 'cook']) await ann.propose({ id });
  await expect(ann.propose({ id: 'pack' })).rejects.toThrow('duplicate');
  await cluster.advance(10_000);
  await ben.close();
  await cluster.advance(15_000);

  await ann.reload({ machine: boardWith(schema.extend({ colour: z.string().default('white') })) });
  await cluster.wait(ann.group.acceptReplay());
  await ann.propose({ id: 'edited' });
  await ben.reopen();
  await cluster.advance(60_000);
  for (const member of [ann, ben]) await member.reload({ machine: original });
  await ben.propose({ id: 'later' });
  await cluster.advance(60_000);
  expect(ben.group.state, 'the rollback has not helped').not.toContain('pack');

  const other = await openCluster({ machine: original, members: 1 });
  const fresh = other.members[0]?.group;
  assert(fresh);
  const rescuing = (await rescueOfTheGuide())(ben.group, fresh);
  for (let i = 0; i < 10; i++) for (const each of [cluster, other]) await each.advance(1000);
  await ben.close();
  await rescuing;
  expect(fresh.state).toEqual(['pack', 'cook', 'later']);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('Only the edited schema can read'));
});
