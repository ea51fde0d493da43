/**
 * Invites, takeovers and the group's time, with wall clocks that are wrong and groups that are closed for long.
 *
 * @module-tag full
 */
import { describe, expect, test } from 'vitest';
import { type Clock, scoped } from '../../../src/clock.ts';
import type { Host, HostDeps } from '../../../src/host/host.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { Browsers, stopReasonOf, isRunning, type Sayings } from './browsers.ts';

const minute = 60_000;
const day = 24 * 60 * minute;
const year = 365 * day;

/** Each browser has a wall clock of its own. */
class SkewedBrowsers extends Browsers {
  readonly offsets: number[] = [];

  override browser(number: number, more: Partial<HostDeps> = {}): Promise<Host> {
    const clock: Clock = { ...scoped(this.clock), wallTime: () => this.dateAt(number) };
    return super.browser(number, { clock, ...more });
  }

  dateAt(number: number): number {
    return this.clock.wallTime() + 50 * year + (this.offsets[number] ?? 0);
  }

  async enter(number: number, link: string): Promise<Sayings> {
    const group = await this.join(number, link);
    await this.until(() => isRunning(group) || stopReasonOf(group) !== null, 'an answer');
    return group;
  }

  /** Opens a link in a new browser. Returns `admitted`, or the code of the refusal. */
  async tryLink(link: string): Promise<string> {
    const group = await this.enter(this.databases.length, link);
    const outcome = stopReasonOf(group)?.code ?? 'admitted';
    group.close();
    return outcome;
  }

  /** Opens the group as a log-only member, as a server does. */
  async serve(number: number, link: string): Promise<Pick<Sayings, 'close' | 'members' | 'memberId'>> {
    return this.opened((await this.browser(number)).join(statelessMachine, link));
  }

  /** Closes groups one after the other, and lets time pass. */
  async closeFor(milliseconds: number, ...groups: readonly Pick<Sayings, 'close'>[]): Promise<void> {
    for (const group of groups) {
      group.close();
      const end = this.clock.now() + 500;
      await this.until(() => this.clock.now() > end, 'the others to notice');
    }
    this.clock.sleep(milliseconds);
  }

  takeOver(group: Sayings): Promise<unknown> {
    const refused = (error: { code: string }): string => error.code;
    return this.outcome(group.users.takeOver({ timeoutMs: minute }).then(() => group.me?.role, refused));
  }
}

/** Creates a group with an owner (browser 0), an editor (1) and a server (2) as its leader. */
async function served(browsers: SkewedBrowsers) {
  const [owner, editor] = (await browsers.users(2)) as [Sayings, Sayings];
  const link = await browsers.outcome(owner.invites.create({ role: 'server' }));
  const server = await browsers.serve(2, link);
  const votes = (): boolean => server.members.list.some(({ id, kind }) => id === server.memberId && kind === 'voter');
  await browsers.until(votes, 'the server to vote');
  await browsers.outcome(server.members.transferLeadership(server.memberId));
  return { owner, editor, server, link, invite: owner.invite };
}

describe('P9 invite expiry', () => {
  const links = {
    device: (_: SkewedBrowsers, owner: Sayings) => owner.users.linkDevice(),
    timed: (browsers: SkewedBrowsers, owner: Sayings) =>
      owner.invites.create({ until: browsers.dateAt(0) + 10 * minute }),
  };

  describe.each(['device', 'timed'] as const)('a %s link', (kind) => {
    test.each([
      ['was a year ahead when the group was created', year, 0],
      ['is 15 minutes behind', 0, -15 * minute],
    ])("works if the owner's clock %s", async (_, atFirst, later) => {
      const browsers = new SkewedBrowsers();
      browsers.offsets[0] = atFirst;
      const owner = await browsers.create();
      browsers.offsets[0] = later;
      const link = await browsers.outcome(links[kind](browsers, owner));
      browsers.offsets[0] = 0;
      browsers.clock.sleep(9 * minute);
      expect(await browsers.tryLink(link)).toBe('admitted');
    });
  });

  test('keeps the given `until` unchanged when the clocks agree', async () => {
    const browsers = new SkewedBrowsers();
    const owner = await browsers.create();
    const until = browsers.dateAt(0) + day;
    await browsers.outcome(owner.invites.create({ until }));
    expect(owner.invites.list.at(-1)?.until).toBe(until);
  });

  test("takes effect while a server has the group closed, even if the group's time is a year ahead", async () => {
    const browsers = new SkewedBrowsers();
    browsers.offsets[0] = year;
    const { owner, editor, server, link } = await served(browsers);
    browsers.offsets[0] = 0;
    const create = (days: number) => browsers.outcome(owner.invites.create({ until: browsers.dateAt(0) + days * day }));
    const short = await create(3);
    const long = await create(5);
    await browsers.closeFor(4 * day, owner, editor, server);
    await browsers.serve(2, link);
    expect([await browsers.tryLink(short), await browsers.tryLink(long)]).toEqual(['INVITE_ENDED', 'admitted']);
  });

  test("is permanent when the leader's clock is set back, even after a reload and a removal", async () => {
    const browsers = new SkewedBrowsers();
    const created = await browsers.create();
    const { invite } = created;
    const link = await browsers.outcome(created.invites.create({ until: browsers.dateAt(0) + day, label: 'timed' }));
    await browsers.closeFor(2 * day, created);
    const reopened = await browsers.enter(0, invite);
    browsers.offsets[0] = -2 * day;
    await browsers.closeFor(0, reopened);
    const owner = await browsers.enter(0, invite);
    expect(await browsers.tryLink(link)).toBe('INVITE_ENDED');
    await browsers.enter(2, invite);
    const ended = await browsers.outcome(owner.users.remove(browsers.user(2)));
    expect(ended.find(({ label }) => label === 'timed')).toMatchObject({ newLink: null });
  });
});

describe("C6 the group's time on a server", () => {
  test.each([
    [10 * minute, 10 * minute],
    [year, day],
  ])('after %i ms with the group closed has advanced by %i ms, once', async (closedMs, countedMs) => {
    const browsers = new SkewedBrowsers();
    const { owner, editor, server, link, invite } = await served(browsers);
    await browsers.outcome(editor.propose('before'));
    const before = editor.changedAt ?? 0;
    await browsers.closeFor(closedMs, owner, editor, server);
    await browsers.serve(2, link);
    const back = await browsers.enter(1, invite);
    for (const text of ['first', 'second']) {
      await browsers.outcome(back.propose(text));
      expect(Math.floor(((back.changedAt ?? 0) - before) / minute) * minute).toBe(countedMs);
    }
  });
});

describe('P7 takeOver', () => {
  test.each([
    { name: 'succeeds after 90 days', days: 90, editor: 0, server: 0, outcome: 'owner' },
    { name: 'is refused after 29 days', days: 29, editor: 0, server: 0, outcome: 'NOT_ALLOWED' },
    {
      name: "is refused if only the editor's clock is ahead",
      days: 1,
      editor: year,
      server: 0,
      outcome: 'NOT_ALLOWED',
    },
    {
      name: "is refused if only the server's clock is ahead",
      days: 1,
      editor: 0,
      server: year,
      outcome: 'NOT_ALLOWED',
    },
  ])('on a server $name', async ({ days, outcome, ...offsets }) => {
    const browsers = new SkewedBrowsers();
    const { owner, editor, server, link, invite } = await served(browsers);
    await browsers.closeFor(days * day, owner, editor, server);
    [browsers.offsets[1], browsers.offsets[2]] = [offsets.editor, offsets.server];
    await browsers.serve(2, link);
    const back = await browsers.enter(1, invite);
    await browsers.outcome(back.propose('an editor is still active'));
    expect(await browsers.takeOver(back)).toBe(outcome);
  });

  test('is refused if the owner comes back after 90 days and writes first', async () => {
    const browsers = new SkewedBrowsers();
    const { owner, editor, server, link, invite } = await served(browsers);
    await browsers.closeFor(90 * day, owner, editor, server);
    await browsers.serve(2, link);
    const ownerBack = await browsers.enter(0, invite);
    const editorBack = await browsers.enter(1, invite);
    const written = ownerBack.propose('still here');
    const isAppended = (): boolean =>
      browsers
        .memberOf(0)
        .logTail(5)
        .some(({ command }) => String(command) === 'still here');
    await browsers.until(isAppended, "the owner's command to be in the log", 1);
    expect(await browsers.takeOver(editorBack)).toBe('NOT_ALLOWED');
    await browsers.outcome(written);
  });

  test("is refused if the owner's clock was a year behind when the owner last wrote as the leader", async () => {
    const browsers = new SkewedBrowsers();
    browsers.offsets[0] = -year;
    const [owner, editor] = (await browsers.users(3)) as [Sayings, Sayings];
    await browsers.outcome(owner.propose('hello'));
    await browsers.closeFor(0, owner);
    expect(await browsers.takeOver(editor)).toBe('NOT_ALLOWED');
  });

  test('without a server needs the clocks of two users, so a leader whose clock is ahead is refused', async () => {
    const browsers = new SkewedBrowsers();
    const [owner, first, second] = (await browsers.users(3)) as [Sayings, Sayings, Sayings];
    const { invite } = owner;
    await browsers.until(() => owner.members.list.every(({ kind }) => kind === 'voter'), 'all to vote');
    await browsers.outcome(first.members.transferLeadership(first.memberId));
    browsers.offsets[1] = year;
    expect(await browsers.takeOver(first)).toBe('NOT_ALLOWED');
    await browsers.closeFor(0, owner, second);
    expect(await browsers.takeOver(first)).toBe('NOT_ALLOWED');

    browsers.offsets[1] = 0;
    await browsers.closeFor(90 * day, first);
    const [back] = [await browsers.enter(1, invite), await browsers.enter(2, invite)];
    await browsers.outcome(back.propose('two editors are online'));
    const isLinked = (): boolean => back.status().member.members.filter(({ report }) => report !== null).length === 2;
    await browsers.until(isLinked, 'the other editor to report');
    expect(await browsers.takeOver(back)).toBe('owner');
  });
});
