/** A creation of a personal link that is interrupted leaves her a link that works, or tells her that she has none. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { ownerLosses } from '../../src/browser/owner-losses.ts';
import { RaftError } from '../../src/errors.ts';
import { decodeOperation } from '../../src/features/access-control/table/operations.ts';
import { personalLinks } from '../../src/group/personal-links.ts';
import { VirtualDatabase } from '../../toolkit/testing/virtual/virtual-database.ts';
import { fullTier } from '../cases.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub, type Tab } from './link-club.ts';

const steps = ['join proposed', 'join sent', 'remove-device proposed', 'remove-device sent'] as const;
const faults = ['goes offline', 'closes', 'crashes'] as const;

type Step = (typeof steps)[number];
type Fault = (typeof faults)[number];

beforeEach(() => void collectWarnings());

/** Calls `strike` when the tab next proposes an operation, or once that has reached the outbox or a peer. */
function at(step: Step, { group }: Tab, strike: () => void): void {
  const { proposing, clock } = group.control;
  const propose = proposing.proposeSystem.bind(proposing);
  const spy = vi.spyOn(proposing, 'proposeSystem').mockImplementation((body, ...rest) => {
    const proposed = propose(body, ...rest);
    if (step.startsWith(`${decodeOperation(body).kind} `)) {
      spy.mockRestore();
      if (step.endsWith('proposed')) clock.defer(strike);
      else clock.after(3, strike);
    }
    return proposed;
  });
}

/** Starts `create`, lets the fault last for 20 seconds, and brings the tab back. */
async function interrupt(club: LinkClub, tab: Tab, step: Step, fault: Fault, create: () => unknown): Promise<void> {
  const { member } = tab;
  const struck = new Promise<{ readonly undo: () => Promise<void> }>((resolve) => {
    const reload = { undo: () => tab.load() };
    at(step, tab, () => {
      if (fault === 'goes offline') resolve(member.offline());
      else resolve((fault === 'closes' ? member.close() : member.crash()).then(() => reload));
    });
  });
  create();
  const { undo } = await club.cluster.wait(struck);
  await club.cluster.advance(20_000);
  await undo();
  await club.cluster.advance(20_000);
}

/** She agrees to whatever she is asked. Her newest link must then work, unless she is told to create another. */
async function expectTruth(club: LinkClub, tab: Tab, links: readonly string[], spare: Tab): Promise<void> {
  for (const label of ['I have saved it', 'I still have it']) if (tab.action(label)) await tab.press(label);
  await club.settle();
  let link = links.at(-1);
  if (!tab.panel.includes('is ready')) {
    const isUnchanged = link === undefined && personalLinks(tab.group).list.length === 0;
    if (!isUnchanged) expect(tab.words).toMatch(/no longer works|was interrupted/);
    link = await tab.saveLink(isUnchanged ? 'Create my link' : 'Replace my link');
    expect(tab.panel).toContain('is ready');
  }
  expect(personalLinks(tab.group).list).toHaveLength(1);
  expect(await club.admits(link ?? expect.fail('a link that she never saw is ready'), tab, spare)).toBe(true);
}

async function replaceInPanel(step: Step, fault: Fault, hosted: boolean, outbox: boolean): Promise<void> {
  const club = await LinkClub.open({ hosted, outbox, members: 4 });
  const ben = club.tab(1);
  await ben.saveLink();
  await interrupt(club, ben, step, fault, () => ben.action('Replace my link')?.run());
  await expectTruth(club, ben, ben.seen, club.tab(3));
}

describe('a replacement in the panel', () => {
  test.each([
    ['join sent', 'goes offline', false, true],
    ['join sent', 'crashes', true, true],
    ['remove-device proposed', 'goes offline', true, true],
    ['remove-device proposed', 'crashes', false, false],
    ['remove-device sent', 'closes', false, true],
  ] as const)('ends truthfully: %s, then the page %s (hosted: %s, outbox: %s)', replaceInPanel);

  const both = [false, true];
  const all = steps.flatMap((step) =>
    faults.flatMap((fault) => both.flatMap((hosted) => both.map((outbox) => [step, fault, hosted, outbox] as const))),
  );
  test.each(all)('in every case: %s, then the page %s (hosted: %s, outbox: %s)', fullTier, replaceInPanel);

  test('shows the new link while the old one cannot be ended, and the new invite afterwards', async () => {
    const club = await LinkClub.open();
    const ann = club.tab(0);
    const old = await ann.saveLink();
    await interrupt(club, ann, 'remove-device proposed', 'goes offline', () => ann.action('Replace my link')?.run());
    await ann.press('I have saved it');
    expect(ann.words).toContain('Share this new link');
    expect([...ann.said].join()).not.toContain('interrupted');
    expect(await club.admits(old, ann, club.tab(2))).toBe(false);
  });

  test('hands an owner one unlimited invite for each role, in plain words', async () => {
    const club = await LinkClub.open();
    const ann = club.tab(0);
    const { invites } = ann.group;
    await club.cluster.wait(invites.create({ role: 'editor' }));
    await club.cluster.wait(invites.create({ role: 'judge' }));
    await ann.saveLink();
    await ann.saveLink('Replace my link');
    const shown = (): unknown[] =>
      ann.notices.filter(({ id }) => id.startsWith('invite ')).map(({ text, quote }) => [text, quote]);
    expect(shown()).toEqual([
      ['Share this new link to invite people who can only view.', invites.linkFor('reader')],
      ['Share this new link to invite people who can make changes.', invites.linkFor('editor')],
      ['Share this new link to invite people with the role “judge”.', invites.linkFor('judge')],
    ]);
    for (let left = 3; left > 0; left--) await ann.press('OK');
    expect(shown()).toEqual([]);
  });

  test('is reported if a recovery ends the new link and leaves the old one, until she opens that', async () => {
    const club = await LinkClub.open({ outbox: false });
    const [ann, ben, cy] = [club.tab(0), club.tab(1), club.tab(2)];
    const old = await ben.saveLink();
    await ann.member.close();
    await club.settle();
    at('remove-device proposed', ben, () => void ben.member.crash());
    void ben.action('Replace my link')?.run();
    await club.settle();
    expect(ben.seen).toHaveLength(2);
    await cy.member.close();
    await ann.load();
    await club.settle();
    await club.cluster.wait(ann.group.recover({ acceptDataLoss: true }));
    for (const tab of [ann, ben, ben]) {
      await tab.load();
      await club.settle();
    }
    expect(ben.words).toContain('Your earlier personal link no longer works');
    for (const link of [old, undefined]) {
      await ben.load(link);
      await club.settle();
      expect(ben.panel).toContain('is ready');
    }
  });

  test('is reported by a second tab, which sends the outbox of the first', async () => {
    const club = await LinkClub.open({ members: 6, tabs: 2 });
    const [first, second] = [club.tab(0), club.tab(1)];
    await first.saveLink();
    at('remove-device sent', first, () => void first.member.crash());
    void first.action('Replace my link')?.run();
    await club.cluster.advance(30_000);
    expect(second.words).toMatch(/no longer works|was interrupted/);
    expect(second.action('I still have it')).toBeUndefined();
  });
});

describe('a first link', () => {
  test.each(['goes offline', 'crashes'] as const)(
    'that was never shown cannot be confirmed: the page %s',
    async (fault) => {
      const club = await LinkClub.open({ members: 4 });
      const ben = club.tab(1);
      await interrupt(club, ben, 'join sent', fault, () => ben.action('Create my link')?.run());
      expect([personalLinks(ben.group).list.length, ben.seen]).toEqual([1, []]);
      await expectTruth(club, ben, ben.seen, club.tab(3));
    },
  );

  test('lets the only owner sign out for good only once the page has shown it', async () => {
    const club = await LinkClub.open();
    const ann = club.tab(0);
    function losses() {
      const { database } = ann.local.platform;
      if (!(database instanceof VirtualDatabase)) expect.unreachable();
      // The simulated disk offers only the committed part of its log.
      const wholeLog = database.committed.bind(database);
      return club.cluster.wait(ownerLosses([Object.assign(database, { wholeLog })]));
    }
    await interrupt(club, ann, 'join sent', 'crashes', () => ann.action('Create my link')?.run());
    expect([ann.isReplicated, ann.seen]).toEqual([true, []]);
    expect(await losses()).toMatchObject([{ code: 'ONLY_COPY', owner: 'lost' }]);
    await ann.saveLink('Replace my link');
    expect(await losses()).toEqual([]);
  });

  test('that was shown can be confirmed after a crash', async () => {
    const club = await LinkClub.open();
    const ann = club.tab(0);
    await ann.press('Create my link');
    await ann.member.crash();
    await ann.load();
    await club.settle();
    await ann.press('I still have it');
    expect(ann.panel).toContain('is ready');
  });
});

describe('a call of `create`', () => {
  test.each([
    ['TIMEOUT', 'remove-device sent'],
    ['ABORTED', 'remove-device sent'],
    ['TIMEOUT', 'join sent'],
    ['ABORTED', 'join sent'],
  ] as const)('that ends with %s at "%s" says whether the old link is in doubt', async (code, step) => {
    const club = await LinkClub.open({ members: 4 });
    const ben = club.tab(1);
    await ben.saveLink();
    const caller = new AbortController();
    const { clock } = ben.group.control;
    const outcomes: unknown[] = [];
    clock.after(5000, () => code === 'ABORTED' && caller.abort());
    clock.after(6200, () => outcomes.push('overdue'));
    await interrupt(club, ben, step, 'goes offline', () =>
      personalLinks(ben.group)
        .create({ timeoutMs: 6000, signal: caller.signal })
        .catch((error: unknown) => outcomes.push(error)),
    );
    const [error] = outcomes;
    expect(error).toMatchObject({ code, outcome: 'unknown' });
    const isInDoubt = error instanceof RaftError && error.userMessage.includes('old one may have stopped working');
    expect(isInDoubt).toBe(step === 'remove-device sent');
    await expectTruth(club, ben, ben.seen, club.tab(3));
  });

  test('that succeeds lets her confirm the link that the application has shown', async () => {
    const club = await LinkClub.open();
    const ann = club.tab(0);
    await ann.saveLink();
    await club.cluster.wait(personalLinks(ann.group).create());
    await club.settle();
    await ann.press('I still have it');
    expect(ann.panel).toContain('is ready');
  });
});
