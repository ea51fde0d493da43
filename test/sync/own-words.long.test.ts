/** What the sync status says with an application's words: a role's refusal, a copy, and the file of a personal link. */
import { beforeEach, expect, test, vi } from 'vitest';
import type { SomeGroup } from '../../src/sync/context.ts';
import { createPageContext } from '../../src/sync/create-context.ts';
import { textsOf } from '../../src/sync/english-texts.ts';
import type { LinkOutlets } from '../../src/sync/environment.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub, type Tab } from './link-club.ts';

beforeEach(() => void collectWarnings());

const pageOf = ({ browser }: Tab) => browser.pages.at(-1) ?? expect.fail('there is no page');

test("a demoted user's change is refused in plain words, or in the application's", async () => {
  const club = await LinkClub.open({ members: 2, hosted: true });
  const [ann, ben] = [club.tab(0), club.tab(1)];
  ann.group.presence.set({ name: 'Ann' });
  const tracker = trackerOf(ben.group as SomeGroup, {}, pageOf(ben));
  const fault = await ben.member.offline();
  await club.settle();
  const failure = tracker.submit('court 1').proposed?.settled.catch((error: unknown) => error);
  await club.cluster.wait(ann.group.users.setRole(ben.user, 'reader'));
  await fault.undo();
  await club.cluster.advance(20_000);
  const error = await club.cluster.wait(failure ?? expect.fail('the command was not sent'));
  expect(error).toHaveProperty('userMessage', 'You can view this, but not change it. Ask Ann.');

  const texts = { roleForbids: (role: string) => `A ${role} cannot book.`, error: () => 'Another error' };
  trackerOf(ben.group as SomeGroup, { texts }, pageOf(ben));
  tracker.submit('court 2');
  expect(tracker.getSnapshot().notices.find(({ kind }) => kind === 'error')?.text).toBe('A reader cannot book.');
  const worded = createPageContext(() => ({ texts }), pageOf(ben), vi.fn()).texts;
  expect([worded.error(error), worded.error(new Error())]).toEqual(['A reader cannot book.', 'Another error']);
});

test('`copyNote` is the last paragraph of each dialog that copies', () => {
  const { copy, copyEarlier, copyReplay, copyWithoutCreator, copyWithoutOwner } = textsOf({
    texts: { copyNote: 'You hold all seats.', copy: ['Duplicate', 'Go'] },
  });
  expect(copy).toEqual(['Duplicate', 'You hold all seats.', 'Go']);
  for (const question of [copyEarlier, copyReplay, copyWithoutCreator, copyWithoutOwner]) {
    expect(question.at(-2)).toBe('You hold all seats.');
  }
  expect(textsOf({}).copy).not.toContain('');
});

test('the file of a personal link has the name of its group, as one harmless line', async () => {
  const club = await LinkClub.open({ members: 1 });
  const ann = club.tab(0);
  const download = vi.fn<LinkOutlets['download']>();
  Object.assign(pageOf(ann), { outlets: { addressOf: String, copy: vi.fn(), download, newGroup: () => null } });
  await ann.press('Create my link');
  const fileFor = async (name?: string) => {
    if (name !== undefined) await club.cluster.wait(ann.group.rename(name));
    await ann.press('Download');
    const [fileName, content] = download.mock.lastCall ?? [];
    return [fileName, typeof content === 'string' && content.split('\n')[0]];
  };
  expect(await fileFor()).toEqual(['Personal link for my club.txt', expect.stringMatching(/^Open this link/)]);
  expect(await fileFor('Film night')).toEqual(['Personal link for my club - Film night.txt', 'Film night']);
  expect(await fileFor('../A/B:\n\u202Eexe')).toEqual(['Personal link for my club - .. A B exe.txt', '../A/B: exe']);
  expect((await fileFor('🎬'.repeat(100)))[0]).toBe(`Personal link for my club - ${'🎬'.repeat(40)}.txt`);
});
