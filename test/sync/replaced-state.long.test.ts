/** A browser tells its user when it has given up a state for the group's, or a replay has changed it, and only then. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { developmentMode } from '../../src/features/development/development-mode.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { SnapshotCopier } from '../../src/member/snapshots/snapshot-copier.ts';
import { TestBrowser } from '../host/browser.ts';
import { type list, type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { unsealed } from '../released/unsealed.ts';
import { collectWarnings } from '../warnings.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

type Rules = typeof list;

/** One reducer as it behaves in different browsers: each drops the bookings that it takes for a weekend. */
const closedOn = (days: readonly string[]): Rules =>
  defineMachine({
    name: 'list',
    initial: [] as string[],
    apply: (state: string[], day: string) => ({ state: days.includes(day) ? state : [...state, day], result: 0 }),
  });

/** Unsealed groups vote on the state. `receipt-stop.long.test.ts` has the notices of receipts. */
const berlin = unsealed(closedOn(['friday']));
const losAngeles = unsealed(closedOn([]));
/** In a sealed group, a page halts at a replay that differs. */
const sealed = { berlin: closedOn(['friday']), losAngeles: closedOn([]) };
const replaced = 'looked different here';
const replayed = 'differs from what was saved';
const saved = 'All changes are saved';

/** Ann leads in Berlin. Bo's browser has the tabs under test. */
class Club {
  readonly tabs: Tabs;
  readonly browser: TestBrowser;
  readonly pages = new VirtualPages();
  readonly warnings = collectWarnings();
  ann: List;

  constructor(tabs: Tabs, ann: List) {
    this.tabs = tabs;
    this.ann = ann;
    this.browser = new TestBrowser(tabs, 1);
    this.browser.database.durability = 'strict';
  }

  static async start(options: OpeningOptions<unknown> = { autopilot: false }, rules: Rules = berlin): Promise<Club> {
    const tabs = new Tabs();
    tabs.durability = 'strict';
    const club = new Club(tabs, await tabs.opened(tabs.open(0).create(rules, signalingUrl, options)));
    await club.book('tuesday');
    return club;
  }

  async book(day: string): Promise<void> {
    await this.tabs.outcome(this.ann.propose(day));
    await this.tabs.pass(3000);
  }

  async open(rules: Rules = losAngeles, options: OpeningOptions<unknown> = {}): Promise<List> {
    const host = this.browser.open(this.browser.tabs.length);
    const group = await this.tabs.outcome(
      host.join(rules, decodeInvite(this.ann.invite), { outbox: false, ...options }),
    );
    await this.tabs.pass(3000);
    return group;
  }

  async reload(group: List, rules: Rules = losAngeles): Promise<List> {
    group.close();
    await this.tabs.pass(100);
    return this.open(rules);
  }

  track(group: List): TrackedView {
    return new TrackedView(this.tabs, group, {}, this.pages);
  }

  /** Returns the status line of a new tracker, once that has read the store. */
  async lineOf(group: List): Promise<string> {
    const view = this.track(group);
    await this.tabs.pass(100);
    return view.text;
  }
}

/** Drops the requests for a snapshot, of one tab or of all, until the returned function is called. */
function withholdSnapshots(from?: List): () => void {
  const requester = from?.control.replica().member.id;
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its instance below
  const { receiveRequest } = SnapshotCopier.prototype;
  const spy = vi.spyOn(SnapshotCopier.prototype, 'receiveRequest');
  spy.mockImplementation(function (this: SnapshotCopier, request) {
    if (requester !== undefined && request.from !== requester) receiveRequest.call(this, request);
  });
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

const haltOf = (group: List): string | undefined => group.status().member.halted?.code;

describe('C32 a state that gives way to the group’s', () => {
  test('is reported in every tab after the reload that ends its halt, until one tab dismisses it', async () => {
    const club = await Club.start();
    const halted = await club.open();
    await club.book('friday');
    expect([haltOf(halted), halted.state]).toEqual(['DIVERGED', ['tuesday', 'friday']]);
    expect(club.warnings).toEqual([expect.stringMatching(/checkMachine.*random comparator.*time zone.*`utc: false`/)]);

    const first = await club.reload(halted);
    const views = [club.track(first), club.track(await club.open())];
    expect(first.state).toEqual(['tuesday']);
    for (const view of views) {
      await view.shows(replaced);
      expect([view.state, view.buttons, view.states.includes('saved')]).toEqual(['problem', ['Dismiss'], false]);
    }
    await views[1]?.press('Dismiss');
    for (const view of views) await view.shows(saved);
    expect(await club.lineOf(await club.reload(first))).toBe(saved);
  });

  test('is reported without a reload if a snapshot ends the divergence at once', async () => {
    const club = await Club.start();
    (await club.open()).close();
    await club.book('friday');
    const bo = await club.open();
    expect([haltOf(bo), bo.state]).toEqual([undefined, ['tuesday']]);
    await club.track(bo).shows(replaced);
    expect(await club.lineOf(club.ann)).toBe(saved);
  });

  test('is reported in the primary tab if only a secondary tab has diverged', async () => {
    const club = await Club.start();
    const primary = club.track(await club.open(berlin));
    club.track(await club.open());
    await club.book('friday');
    await primary.shows(replaced);
  });

  test('is reported if a diverged secondary tab takes over before it has a snapshot', async () => {
    const club = await Club.start();
    const closedDays: string[] = [];
    const primary = await club.open();
    const diverging = await club.open(unsealed(closedOn(closedDays)));
    withholdSnapshots();
    // A variable of the module misleads only this tab, and only once, so that its replay of the store is right.
    closedDays.push('monday');
    await club.book('monday');
    closedDays.pop();
    expect(haltOf(diverging)).toBe('DIVERGED');
    primary.close();
    await club.track(diverging).shows(replaced);
    expect(diverging.state).toEqual(club.ann.state);
  });

  test('is reported behind a server that leads', async () => {
    const club = await Club.start();
    const { tabs, ann } = club;
    const server = await tabs.outcome(tabs.open(2).join(statelessMachine, decodeInvite(ann.invite)));
    const bo = await club.open();
    await tabs.outcome(ann.members.promote(server.memberId));
    await tabs.outcome(ann.members.transferLeadership(server.memberId));
    await club.book('friday');
    await tabs.pass(10_000);
    await club.track(await club.reload(bo)).shows(replaced);
    expect(await tabs.databases[2]?.group(ann.id)).not.toHaveProperty('lastDivergence');
  });

  test('is reported if the page closes while it waits, and later catches up by a snapshot', async () => {
    const club = await Club.start({ autopilot: false, snapshots: { threshold: 10, trailingEntries: 0 } });
    const bo = await club.open();
    const supply = withholdSnapshots();
    await club.book('friday');
    expect(haltOf(bo)).toBe('DIVERGED');
    bo.close();
    supply();
    for (let i = 0; i < 40; i++) await club.tabs.outcome(club.ann.propose('monday'));
    await club.tabs.pass(60_000);
    const copies = vi.spyOn(SnapshotCopier.prototype, 'start');
    onTestFinished(() => copies.mockRestore());
    const returned = await club.open();
    expect([returned.state, copies.mock.calls.length]).toEqual([club.ann.state, 0]);
    await club.track(returned).shows(replaced);
  });

  test('stays in the store until the replacement is recorded', async () => {
    const club = await Club.start();
    const { database } = club.browser;
    const bo = await club.open();
    const storedSnapshot = async () => (await database.committed(bo.id))?.state.snapshot;
    const atArrival = await storedSnapshot();
    const update = database.updateGroup.bind(database);
    const hanging = vi
      .spyOn(database, 'updateGroup')
      .mockImplementation((id, change) => (change.lastDivergence ? new Promise(() => undefined) : update(id, change)));
    await club.book('friday');
    await club.tabs.pass(10_000);
    expect(await storedSnapshot()).toEqual(atArrival);
    hanging.mockRestore();
    await club.track(await club.reload(bo)).shows(replaced);
  });

  test('is reported on a full disk too, and stored when there is room again', async () => {
    const club = await Club.start();
    const { database } = club.browser;
    (await club.open()).close();
    await club.book('friday');
    const update = database.updateGroup.bind(database);
    const full = new RaftError('QUOTA_EXCEEDED', 'the disk is full');
    const failing = vi
      .spyOn(database, 'updateGroup')
      .mockImplementation((id, change) => (change.lastDivergence ? Promise.reject(full) : update(id, change)));
    const bo = await club.open();
    const view = club.track(bo);
    await view.shows(replaced);
    expect(bo.state).toEqual(['tuesday']);
    failing.mockRestore();
    view.page.emit({ kind: 'focus' });
    await club.tabs.pass(100);
    await club.track(await club.reload(bo)).shows(replaced);
  });

  test('does not come back when another tab finds the same difference after the dismissal', async () => {
    const club = await Club.start();
    const view = club.track(await club.open(berlin));
    club.track(await club.open());
    const late = await club.open();
    club.track(late);
    const supply = withholdSnapshots(late);
    await club.book('friday');
    await view.shows(replaced);
    await view.press('Dismiss');
    expect(club.warnings).toHaveLength(1);
    supply();
    await club.tabs.until(() => club.warnings.length === 2, 'the late tab to give up its state', 20);
    await club.tabs.pass(1000);
    expect(view.text).toBe(saved);
  });

  test('is reported again the next time, although a tab that has missed it dismisses the first', async () => {
    const club = await Club.start();
    const view = club.track(await club.open(berlin));
    await club.book('friday');
    const second = await club.open(losAngeles);
    club.track(second);
    await view.shows(replaced);
    club.pages.losesBroadcasts = true;
    await club.book('monday');
    await club.book('friday');
    await view.press('Dismiss');
    expect(view.text).toContain(replaced);
    await view.press('Dismiss');
    expect(view.text).toBe(saved);
  });
});

describe('C19 a replay that differs', () => {
  test('is reported across reloads until it is dismissed, and again each time that it recurs', async () => {
    const club = await Club.start();
    const host = club.browser.open(0);
    let bo = await club.tabs.opened(host.create(berlin, null));
    club.ann = bo;
    await club.book('friday');
    for (const rules of [losAngeles, berlin, losAngeles]) {
      bo = await club.reload(await club.reload(bo, rules), rules);
      expect(bo.status().member.replayDifference).toBeUndefined();
      const view = club.track(bo);
      await view.shows(replayed);
      await view.press('Dismiss');
      bo = await club.reload(bo, rules);
      expect(await club.lineOf(bo)).toBe(saved);
    }
  });

  test('stays dismissed if the next page load finds the same difference', async () => {
    const club = await Club.start();
    const before = await club.open(berlin);
    await club.book('friday');
    club.ann.close();
    const first = await club.reload(before, losAngeles);
    const view = club.track(first);
    await view.shows(replayed);
    await view.press('Dismiss');
    const second = await club.reload(first, losAngeles);
    expect(second.status().member.replayDifference).toBeDefined();
    expect(await club.lineOf(second)).not.toContain(replayed);
  });

  test('is noticed if it ends a divergence that began with the last of many commands', async () => {
    const club = await Club.start();
    const bo = await club.open();
    withholdSnapshots();
    for (let i = 0; i < 10; i++) {
      await club.tabs.outcome(club.ann.propose('monday'));
      await club.tabs.pass(300);
    }
    await club.book('friday');
    expect(haltOf(bo)).toBe('DIVERGED');
    await club.track(await club.reload(bo, berlin)).shows(replayed);
  });

  test('is not remembered in development mode', async () => {
    const club = await Club.start();
    vi.stubEnv('NODE_ENV', 'development');
    onTestFinished(() => void vi.unstubAllEnvs());
    club.ann = await club.tabs.opened(club.browser.open(0).create(developmentMode(berlin), null));
    await club.book('friday');
    club.ann.close();
    await club.tabs.pass(100);
    const edited = developmentMode(losAngeles);
    const bo = await club.open(edited);
    expect(bo.status().member.replayDifference).toBeDefined();
    expect(await club.lineOf(await club.reload(bo, edited))).toBe(saved);
  });
});

describe('C36 a refused replay', () => {
  /** Bo's browser is alone in its group, and has two tabs with other rules than it has saved with. */
  async function haltedTabs() {
    const club = await Club.start();
    club.ann = await club.tabs.opened(club.browser.open(0).create(sealed.losAngeles, null));
    await club.book('tuesday');
    await club.book('friday');
    const first = await club.reload(club.ann, sealed.berlin);
    return { club, first, second: await club.open(sealed.berlin) };
  }

  test.each(['first', 'second'] as const)('halts all tabs, and ends when the %s continues', async (chooser) => {
    const { club, ...tabs } = await haltedTabs();
    const views = { first: club.track(tabs.first), second: club.track(tabs.second) };
    await club.tabs.pass(60_000);
    for (const view of Object.values(views)) {
      expect([view.state, view.buttons]).toEqual(['blocked', ['Continue anyway']]);
      expect(view.text).toContain('and is waiting for it');
    }
    expect(await views[chooser].press('Continue anyway')).toBeUndefined();
    for (const view of Object.values(views)) await view.shows('earlier copy of this list');
    await club.tabs.outcome(tabs.second.propose('monday'));
    await club.tabs.outcome(tabs.first.barrier());
    expect([tabs.first.state, tabs.second.state]).toEqual(Array(2).fill(['tuesday', 'monday']));
  });

  test('leaves a copy that the right rules open whole', async () => {
    const { club, first, second } = await haltedTabs();
    await club.tabs.outcome(first.acceptReplay());
    const [copy] = await club.tabs.outcome(second.listCopies());
    const record = (await club.browser.database.group(copy?.id ?? first.id)) ?? expect.fail();
    const opened = await club.tabs.outcome(club.browser.open(9).open(sealed.losAngeles, record));
    expect([opened.id === first.id, haltOf(opened), opened.state]).toEqual([false, undefined, ['tuesday', 'friday']]);
  });

  test('offers a new group with the state of these rules, and stays halted', async () => {
    const { club, first } = await haltedTabs();
    const copy = vi.fn<(state: unknown) => void>();
    const view = new TrackedView(club.tabs, first, { copy }, club.pages);
    await view.press('Copy to a new list');
    expect([copy.mock.calls, view.state]).toEqual([[[['tuesday']]], 'blocked']);
  });
});

describe('no notice appears', () => {
  test('if the diverged state becomes the group’s', async () => {
    const club = await Club.start();
    const { tabs, ann } = club;
    const server = await tabs.outcome(tabs.open(2).join(statelessMachine, decodeInvite(ann.invite)));
    const first = await club.open();
    for (const { memberId } of [server, first]) await tabs.outcome(ann.members.promote(memberId));
    await tabs.outcome(ann.members.transferLeadership(server.memberId));
    first.close();
    await club.book('friday');
    withholdSnapshots();
    const bo = await club.open();
    const view = club.track(bo);
    expect(haltOf(bo)).toBe('DIVERGED');
    ann.close();
    await view.shows(saved);
    expect([bo.state, view.states.includes('problem')]).toEqual([['tuesday', 'friday'], false]);
    await tabs.pass(100);
    expect((await club.browser.database.group(bo.id))?.divergentState).toBeUndefined();
    expect(await club.lineOf(await club.reload(bo))).toBe(saved);
  });

  test('if a member catches up by a snapshot', async () => {
    const club = await Club.start({ autopilot: false, snapshots: { threshold: 10, trailingEntries: 0 } });
    (await club.open()).close();
    for (let i = 0; i < 40; i++) await club.tabs.outcome(club.ann.propose('monday'));
    await club.tabs.pass(60_000);
    const bo = await club.open();
    expect(bo.metrics().counters.snapshotsInstalled).toBe(1);
    expect(await club.lineOf(bo)).toBe(saved);
  });

  test('in a second tab that gets no lock in time', async () => {
    const club = await Club.start();
    club.track(await club.open());
    const second = await club.open();
    const view = club.track(second);
    vi.spyOn(view.page, 'lock').mockResolvedValue(null);
    view.page.emit({ kind: 'resume' });
    await club.tabs.pass(3000);
    expect([view.text, view.states.includes('problem')]).toEqual([saved, false]);
  });
});
