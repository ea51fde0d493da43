/** Which rivals `SplitWatch` remembers. `split.long.test.ts` has the effects on a group. */
import { expect, test } from 'vitest';
import { SplitWatch } from '../../../src/features/recovery/split-watch.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import type { AdmittedLink } from '../../../src/host/group-links.ts';
import type { Generation } from '../../../src/identity/group-generation.ts';
import { type GroupId, memberId } from '../../../src/ids.ts';
import { anyVersion } from '../../../src/machine/log/log-command.ts';
import type { Rival } from '../../../src/identity/rival.ts';
import { hostId } from '../../host/tabs.ts';

/** Each letter is the id of a recovery. Our side is `m`, so `z` outranks it and `a` does not. */
const generation = (ids: string): Generation => ids.split('').map((id) => ({ id: id as GroupId, index: 1, term: 1 }));
const rival = (host: number, ids: string, isFixed = false): Rival => ({
  host: hostId(host),
  generation: generation(ids),
  isFixed,
});
const linkTo = (host: number, machineVersion: number, kind = 'full'): AdmittedLink =>
  ({ admission: { member: memberId(hostId(host), 'A'.repeat(11)), machineVersion, kind } }) as AdmittedLink;

function start(links: readonly AdmittedLink[] = []) {
  const saves: (readonly Rival[])[] = [];
  const updateGroup = (_: unknown, { rivals }: { readonly rivals: readonly Rival[] }) =>
    Promise.resolve(saves.push(rivals));
  const context = {
    record: {},
    attachment: { connections: { links } },
    platform: { database: { updateGroup } },
    group: { control: { changed: () => undefined } },
  };
  const generations = { current: generation('m') };
  const watch = new SplitWatch(context as unknown as FeatureContext, generations);
  return { watch, saves, generations, survives: () => watch.split?.isSurvivor ?? null };
}

test('M24 stores a rival once, follows its generation, and forgets it when it turns up on our side', () => {
  const { watch, saves, survives } = start();
  watch.meet(rival(1, 'm'));
  for (const ids of ['a', 'a', 'z']) watch.meet(rival(1, ids));
  expect(survives()).toBe(false);
  watch.onPeerConnected(linkTo(1, 1, 'read-only'));
  expect(survives()).toBe(false);
  watch.onPeerConnected(linkTo(1, 1));
  expect(saves).toEqual([[rival(1, 'a')], [rival(1, 'z')], []]);
});

test.each([
  ['a server', linkTo(9, anyVersion), true],
  ['a page', linkTo(9, 1), false],
  ['a read-only server', linkTo(9, anyVersion, 'read-only'), false],
])('M24 %s on our side has the same effect whether it connects before or after the split', (_, link, expected) => {
  const [before, after] = [start([link]), start()];
  for (const { watch } of [before, after]) watch.meet(rival(1, 'z'));
  after.watch.onPeerConnected(link);
  expect([before.survives(), after.survives()]).toEqual([expected, expected]);
});

test('P14 a rival that has rejected our recovery survives, also after the next meeting', () => {
  const { watch, survives } = start();
  watch.meet(rival(1, 'a'));
  expect(survives()).toBe(true);
  watch.meet({ ...rival(1, 'a', true), rejected: 'm' as GroupId });
  watch.meet(rival(1, 'a'));
  expect(watch.survivor).toEqual(generation('a'));
});

test('M25 a rival that has rejected our recovery is no server, once we have joined its side', () => {
  const { watch, generations } = start();
  watch.meet({ ...rival(1, 'a', true), rejected: 'm' as GroupId });
  generations.current = generation('a');
  expect(watch.hasServer).toBe(false);
});

test('P14 a rejected generation yields although it has a server, and only until it has been left', () => {
  const { watch, generations, survives } = start([linkTo(9, anyVersion)]);
  watch.meet({ ...rival(1, '', true), rejected: 'm' as GroupId });
  expect(watch.survivor).toEqual([]);
  generations.current = generation('mn');
  expect(watch.survivor).toEqual([]);
  generations.current = generation('');
  expect(survives()).toBeNull();
});

test('M24 a dismissed rival counts again only if it outranks us, and the yielding side dismisses nothing', () => {
  const { watch, survives } = start();
  watch.meet(rival(1, 'a'));
  watch.dismiss();
  watch.meet(rival(1, 'ab'));
  expect(survives()).toBeNull();
  watch.meet(rival(1, 'z'));
  watch.dismiss();
  expect(survives()).toBe(false);
});

test('M24 a dismissal does not hide a rival that is new', () => {
  const { watch, survives } = start();
  watch.meet(rival(1, 'a'));
  watch.dismiss();
  watch.meet(rival(2, 'a'));
  expect(survives()).toBe(true);
});
