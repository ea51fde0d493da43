/** P57: a page says that a restriction is not in force, for as long as only its browser knows of it. */
import { assert, beforeEach, describe, expect, test } from 'vitest';
import { personalLinks } from '../../src/group/personal-links.ts';
import { fullTier } from '../cases.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub, type Tab } from './link-club.ts';

const saved = 'saved: All changes are saved';
const notInForce = 'unsaved: Your change of access is not in force yet';

beforeEach(() => void collectWarnings());

async function closeInTurn(club: LinkClub, ...tabs: Tab[]): Promise<void> {
  for (const { member } of tabs) {
    await member.close();
    await club.settle();
  }
}

async function load(club: LinkClub, tab: Tab): Promise<void> {
  await tab.load();
  await club.settle();
}

/** Ann replaces her link while nobody else is online. */
async function replaceAlone() {
  const club = await LinkClub.open();
  const [ann, ben, cy] = [club.tab(0), club.tab(1), club.tab(2)];
  const oldLink = await ann.saveLink();
  await closeInTurn(club, cy, ben);
  expect(ann.line).toBe(saved);
  await ann.saveLink('Replace my link');
  return { club, ann, ben, cy, oldLink };
}

test('P57 a link that is replaced alone is not in force until another writer has the entry', async () => {
  const { club, ann, ben, cy, oldLink } = await replaceAlone();
  const expectWaiting = (): void => {
    expect(ann.line).toBe(notInForce);
    for (const words of [ann.words, ann.panel]) expect(words).toMatch(/old personal link can still be used.*is online/);
  };
  expectWaiting();
  await load(club, ann);
  expectWaiting();
  await club.cluster.wait(ann.group.snapshot());
  await load(club, ann);
  expectWaiting();

  await load(club, ben);
  expect([ann.line, ben.line]).toEqual([saved, saved]);
  await closeInTurn(club, ben);
  await load(club, ann);
  expect(ann.line).toBe(saved);
  expect(ann.words).not.toContain('can still');
  await closeInTurn(club, ann);
  await load(club, ben);
  // Ben has no quorum, and the visitor would confirm a recovery.
  await expect(cy.returnBy(oldLink)).rejects.toThrow('timed out');
  expect(ben.group.status().stopped).toBeNull();
});

test('P57 a user can stop waiting for devices that are gone, but is told of her next restriction', async () => {
  const { club, ann } = await replaceAlone();
  await ann.action('Dismiss')?.run();
  await load(club, ann);
  expect(ann.line).toBe(saved);
  await ann.saveLink('Replace my link');
  expect(ann.line).toBe(notInForce);
});

test('P57 its user is told once that the old link has recovered the group', fullTier, async () => {
  const { club, ann, ben, cy, oldLink } = await replaceAlone();
  const { user } = ann;
  await closeInTurn(club, ann);
  await load(club, ben);
  await cy.returnBy(oldLink);
  await club.settle();
  expect(cy.group.me).toMatchObject({ id: user, role: 'owner' });
  // Ben's page has stopped, and continues in the recovered group.
  await load(club, ben);
  await closeInTurn(club, cy);

  await load(club, ann);
  await club.cluster.advance(30_000);
  expect(ann.words).toContain('old personal link has been used');
  expect(ann.line).not.toBe(saved);
  expect(ben.words).not.toContain('has been used');
  await load(club, ann);
  await ann.press('OK');
  await load(club, ann);
  expect(ann.words).not.toContain('has been used');
});

test('P57 joining a side that lacks her restrictions says so first, and until the link has ended again', async () => {
  const club = await LinkClub.open({ members: 4, sync: { reopen: () => undefined } });
  const [ann, ben, cy, thief] = [club.tab(0), club.tab(1), club.tab(2), club.tab(3)];
  cy.group.presence.set({ name: 'Cy' });
  const { user } = cy;
  const oldLink = await ann.saveLink();
  await closeInTurn(club, thief, cy, ben);
  await ann.saveLink('Replace my link');
  await club.cluster.wait(ann.group.users.remove(user));
  await closeInTurn(club, ann);
  await load(club, ben);
  await thief.returnBy(oldLink);
  await club.settle();
  await load(club, ben);
  await load(club, ann);
  await club.cluster.advance(30_000);

  const join = ann.lineActions.find(({ label }) => label === 'Join their version');
  expect(join?.confirm?.paragraphs.join(' ')).toMatch(/link that has ended here can work again.*If you join, Cy can/);
  expect(ben.lineActions.flatMap(({ confirm }) => confirm?.paragraphs).join()).not.toMatch(/work again|earlier access/);
  expect(ann.words).not.toContain('works again');
  await ann.press('OK');
  await club.cluster.wait(join?.run() ?? expect.fail());
  for (let count = 0; count < 2; count++) await load(club, ann);
  expect(ann.group.users.list.map(({ name }) => name)).toContain('Cy');
  for (const words of [ann.words, ann.panel])
    expect(words).toMatch(/had ended works again.*Your newer link no longer works.*\[Replace my link\]$/m);

  await ann.saveLink('Replace my link');
  await load(club, ann);
  expect(ann.words).not.toContain('works again');
  expect(ann.panel).toContain('is ready');
});

test('P57 a user who has ended her link without a new one is told only that it works again', fullTier, async () => {
  const club = await LinkClub.open({ sync: { reopen: () => undefined } });
  const [ann, ben, thief] = [club.tab(0), club.tab(1), club.tab(2)];
  const oldLink = await ann.saveLink();
  await closeInTurn(club, thief, ben);
  const [link] = personalLinks(ann.group).list;
  await club.cluster.wait(ann.group.users.removeDevice(link?.device ?? expect.fail()));
  await closeInTurn(club, ann);
  await load(club, ben);
  await thief.returnBy(oldLink);
  await club.settle();
  await load(club, ben);
  await load(club, ann);
  await club.cluster.advance(30_000);

  const join = ann.lineActions.find(({ label }) => label === 'Join their version');
  await club.cluster.wait(join?.run() ?? expect.fail());
  for (let count = 0; count < 2; count++) await load(club, ann);
  expect(ann.panel).toContain('had ended works again');
  expect(ann.panel).not.toContain('newer link');
});

type Restrict = (ann: Tab, cy: { user: string }) => Promise<unknown>;

const restrictions: readonly (readonly [string, Restrict])[] = [
  ['that you removed', ({ group }, { user }) => group.users.remove(user)],
  ['that you took away', ({ group }, { user }) => group.users.setRole(user, 'reader')],
  [
    'that you ended',
    ({ group }) => {
      const invite = group.invites.list.find(({ endedBy }) => endedBy === null);
      assert(invite);
      return group.invites.revoke(invite.id);
    },
  ],
];

describe.each(restrictions)('P57 the access "%s"', (words, restrict) => {
  test('waits for a writer, in every tab', fullTier, async () => {
    const club = await LinkClub.open({ members: 6, tabs: 2 });
    const [ann, second, ben] = [club.tab(0), club.tab(1), club.tab(2)];
    const { user } = club.tab(4);
    await closeInTurn(club, ...[5, 4, 3, 2].map((place) => club.tab(place)));
    await club.cluster.wait(restrict(second, { user }));
    await club.settle();
    for (const tab of [ann, second])
      expect([tab.line, tab.words]).toEqual([notInForce, expect.stringContaining(words)]);
    await load(club, ben);
    expect([ann.line, second.line]).toEqual([saved, saved]);
  });

  test.each([true, false])('is in force at once beside a writer (hosted: %s)', fullTier, async (hosted) => {
    const club = await LinkClub.open({ hosted });
    const ann = club.tab(0);
    const { user } = club.tab(2);
    await closeInTurn(club, club.tab(2), ...(hosted ? [club.tab(1)] : []));
    await club.cluster.wait(restrict(ann, { user }));
    expect(ann.line).toBe(saved);
    await club.settle();
    expect([...ann.said].join()).not.toContain('can still');
  });
});

test('P57 a removal is in force if no other writer is left, and a grant never waits', fullTier, async () => {
  const club = await LinkClub.open({ sync: { people: false } });
  const ann = club.tab(0);
  const [ben, cy] = [club.tab(1).user, club.tab(2).user];
  await closeInTurn(club, club.tab(2), club.tab(1));
  await club.cluster.wait(ann.group.users.setRole(ben, 'owner'));
  expect(ann.line).toBe(saved);
  await club.cluster.wait(ann.group.users.remove(cy));
  expect(ann.line).toBe(notInForce);
  await club.cluster.wait(ann.group.users.remove(ben));
  expect(ann.line).toBe(saved);
});

test('P57 a restriction waits for the writers whom a recovery has left out', fullTier, async () => {
  const club = await LinkClub.open();
  const [ann, ben, cy] = [club.tab(0), club.tab(1), club.tab(2)];
  const { user } = cy;
  await Promise.all([ben.member.crash(), cy.member.crash()]);
  await club.settle();
  await club.cluster.wait(ann.group.recover({ acceptDataLoss: true }));
  await load(club, ann);
  await club.cluster.wait(ann.group.users.remove(user));
  expect(ann.line).toContain('not in force yet');
  await load(club, ben);
  await load(club, ben);
  expect(ann.line).toBe(saved);
});
