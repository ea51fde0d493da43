/** What the users of the plan `personal-links` do: join, save and replace links, lose browsers, and return. */
import assert from 'node:assert/strict';
import { type ConfirmLink, personalLinks } from '../../../src/group/personal-links.ts';
import { type Build, currentBuild } from './builds.ts';
import { ClubPage } from './club-page.ts';
import { type Club, patienceMs } from './club.ts';
import { hasEnded, type SavedLink, User } from './register.ts';

/** A step begins while all members are online and agree. */
export interface ClubStep {
  readonly name: string;
  readonly weight: number;
  /** Whether the group must have a server, or must have none. By default the step fits both. */
  readonly isHosted?: boolean;
  readonly take: (club: Club) => Promise<void>;
}

const names = ['Ann', 'Bo', 'Cy', 'Di', 'Ed', 'Flo', 'Gus', 'Hal', 'Ida', 'Jo', 'Kim', 'Lu'];
const patient = { timeoutMs: patienceMs };

/** Only pages of today's release can create links. */
export const hasLink = ({ user }: ClubPage): boolean => user.link !== null;
export const isNoOwner = ({ user }: ClubPage): boolean => user.role !== 'owner';
export const linkOf = ({ user }: ClubPage): SavedLink => user.link ?? assert.fail(`${user.name} has no link`);
const idOf = ({ id, name }: User): NonNullable<User['id']> => id ?? assert.fail(`${name} has not joined`);

/** A new user joins by the owner's invite. The first one creates the group. */
export async function admit(club: Club, build: Build): Promise<void> {
  const { users } = club.register;
  const user = new User(names[users.length] ?? `User${users.length}-`, users.length === 0 ? 'owner' : 'editor');
  const page = await club.newBrowser(user, build);
  users.push(user);
  user.devices.add(page.init.browser.identity.host);
  if (user.role === 'owner') page.create();
  else
    page.follow(
      await club.expectCall(
        club.owner,
        'invite',
        async ({ invites }) => invites.linkFor('editor') ?? invites.create({ role: 'editor', ...patient }),
      ),
    );
  club.pages.add(page);
  await club.expectThat(() => Boolean(page.group?.me), `${page.name} cannot join`);
  const id = page.group?.me?.id ?? null;
  if (users.some((other) => other.id === id)) club.report.fail('rights', `${page.name} has joined as another user`);
  user.id = id;
  await club.write(page);
  if (page.build === currentBuild) await saveLink(club, page);
}

/** Creates a link, which ends the user's earlier ones. */
export async function saveLink(club: Club, page: ClubPage): Promise<void> {
  const { link, device } = await club.expectCall(page, 'create a link', (group) =>
    personalLinks(group).create(patient),
  );
  club.report.tell(`${page.name} saves the link ${device}`);
  club.register.saveLink({ user: page.user, text: link, device });
}

/** The owner removes a user, if the group lists her. */
export async function remove(club: Club, page: ClubPage): Promise<void> {
  const id = idOf(page.user);
  await club.expectCall(club.owner, `remove ${page.user.name}`, async ({ users }) => {
    if (users.list.some((user) => user.id === id)) await users.remove(id, patient);
  });
  club.report.tell(`${page.user.name} is removed`);
  page.user.isRemoved = true;
  club.pages.delete(page);
  await club.settle();
  page.close('leaves');
}

/** Opens the user's valid link. She confirms the enrolment after a moment, and `recover` answers the other question. */
export function followLink(club: Club, page: ClubPage, recover: ConfirmLink = () => false): void {
  const { user, name, init } = page;
  club.report.tell(`${name} opens the valid link`);
  page.follow(linkOf(page).text, async (question) => {
    club.report.tell(`${name} is asked to ${question.kind}`);
    if (question.user.id !== user.id) club.report.fail('rights', `${name} is offered to be ${question.user.id}`);
    await new Promise((resolve) => setTimeout(resolve, club.dice.duration(1, 1000)));
    user.devices.add(init.browser.identity.host);
    return question.kind === 'enrol' || recover(question);
  });
}

export async function expectReturn(club: Club, page: ClubPage): Promise<void> {
  await club.expectThat(
    () => page.group !== null || page.failure !== null,
    `the valid link does not admit ${page.name}`,
  );
  if (page.failure !== null)
    club.report.fail('liveness', `the valid link refuses ${page.name}: ${page.failure.message}`);
  await club.write(page);
}

async function expectRefusal(club: Club, page: ClubPage, code: string): Promise<void> {
  const { name, init } = page;
  await club.expectThat(() => page.group !== null || page.failure !== null, `${name} is not told ${code}`);
  if (page.group !== null) club.report.fail('rights', `${name} is admitted instead of ${code}`);
  if (page.failure?.code !== code)
    club.report.fail('no-silent-failure', `${name} gets ${page.failure?.code} instead of ${code}`);
  if (code === 'ABORTED' && init.browser.stores.groups.size > 0) club.report.fail('rights', `${name} stores the group`);
  page.close('leaves');
}

/** Somebody opens an ended link, and confirms every question. */
export async function tryEndedLink(club: Club, link: SavedLink | undefined): Promise<void> {
  if (link === undefined) return;
  const finder = await club.newBrowser(link.user);
  club.report.tell(`${finder.name} opens the ended link ${link.device}`);
  finder.follow(link.text, () => true);
  await expectRefusal(club, finder, 'INVITE_ENDED');
  club.report.count(link.user.isRemoved ? "removed user's link refused" : 'replaced link refused');
}

/** Crashes the server or a page, which may be the leader, and restarts it. */
async function disturb(club: Club): Promise<void> {
  const { server, scheduler, dice } = club;
  const downtime = (): Promise<void> => scheduler.sleep(dice.duration(10, 8000));
  if (server === null) {
    club.pick(() => true).close('crashes');
    await downtime();
    return club.reopenAll();
  }
  club.report.tell('the server loses power');
  return server.whileDown(() => {
    server.losePower();
    return downtime();
  });
}

/** A user loses her browser, and opens her link in a new one, with any mix of second tabs, crashes and repetitions. */
export async function loseAndReturn(club: Club, lost: ClubPage): Promise<void> {
  const { dice, scheduler, report } = club;
  const happens = (what: string): boolean => {
    const isDrawn = dice.chance(0.3);
    if (isDrawn) report.count(what);
    return isDrawn;
  };
  if (isNoOwner(lost) && happens('return while no owner is online')) {
    club.owner.close('leaves');
    await club.settle();
  }
  for (const each of club.online) club.startWrite(each);
  await scheduler.sleep(dice.duration(1, 300));
  club.lose(lost);
  await scheduler.sleep(dice.duration(10, 10_000));
  const page = await club.newBrowser(lost.user);
  const others = happens('link in two tabs') ? [new ClubPage(page.init)] : [];
  for (const tab of [page, ...others]) followLink(club, tab);
  while (happens('crash during a return')) {
    await scheduler.sleep(dice.duration(100, 3000));
    page.close('crashes');
    followLink(club, page);
  }
  if (happens('fault during a return')) {
    await scheduler.sleep(dice.duration(100, 2000));
    await disturb(club);
  }
  for (const tab of [page, ...others]) await expectReturn(club, tab);
  for (const tab of others) tab.close('leaves');
  if (happens('link opened twice')) {
    page.close('leaves');
    followLink(club, page);
    await expectReturn(club, page);
  }
  club.pages.add(page);
}

async function replaceLink(club: Club): Promise<void> {
  const page = club.pick(hasLink);
  const old = linkOf(page);
  if (club.dice.chance(0.5)) {
    void page.call((group) => personalLinks(group).create(patient));
    await club.scheduler.sleep(club.dice.duration(10, 1000));
    page.close('crashes');
    page.reopen();
    await club.settle();
    club.report.count('crash during a replacement');
  }
  await saveLink(club, page);
  await tryEndedLink(club, old);
}

async function removeUser(club: Club): Promise<void> {
  const page = club.pick(isNoOwner);
  club.startWrite(page);
  await remove(club, page);
  await tryEndedLink(club, page.user.link ?? undefined);
  await admit(club, page.build);
}

/** The link ends while a finder looks at the question, who then confirms. */
async function endDuringQuestion(club: Club): Promise<void> {
  const page = club.pick(hasLink);
  const finder = await club.newBrowser(page.user);
  const link = linkOf(page);
  let isAsked = false;
  finder.follow(link.text, async () => {
    isAsked = true;
    while (!hasEnded(link)) await new Promise((resolve) => setTimeout(resolve, 20));
    return true;
  });
  await club.expectThat(() => isAsked, `${finder.name} is not asked`);
  await (isNoOwner(page) && club.dice.chance(0.5) ? remove : saveLink)(club, page);
  await expectRefusal(club, finder, 'INVITE_ENDED');
  if (page.user.isRemoved) await admit(club, currentBuild);
}

/** Both links of a replacement are opened while only a member who has missed it is online. Nobody recovers. */
async function meetStaleMember(club: Club): Promise<void> {
  const page = club.pick(hasLink);
  const stale = club.pick((other) => other !== page);
  const old = linkOf(page);
  stale.close('leaves');
  await club.settle();
  await saveLink(club, page);
  for (const each of club.online) each.close('crashes');
  stale.reopen();
  const finder = await club.newBrowser(page.user);
  const phone = await club.newBrowser(page.user);
  finder.follow(old.text, ({ kind }) => kind === 'enrol');
  followLink(club, phone);
  await club.scheduler.sleep(club.dice.duration(1000, 15_000));
  await club.reopenAll();
  await expectRefusal(club, finder, 'INVITE_ENDED');
  await expectReturn(club, phone);
  club.pages.add(phone);
  await club.settle();
  club.lose(page);
}

async function decline(club: Club): Promise<void> {
  const { user, text } = linkOf(club.pick(hasLink));
  const page = await club.newBrowser(user);
  page.follow(text, () => false);
  await expectRefusal(club, page, 'ABORTED');
}

/** A link gives the role that its user has now. */
async function changeRole(club: Club): Promise<void> {
  const page = club.pick((each) => hasLink(each) && isNoOwner(each));
  const { user } = page;
  const { owner } = club;
  await club.expectCall(owner, 'appoint an owner', ({ users }) => users.setRole(idOf(user), 'owner', patient));
  await club.expectCall(owner, 'resign', ({ users }) => users.setRole(idOf(owner.user), 'editor', patient));
  club.report.tell(`${user.name} is the owner instead of ${owner.user.name}`);
  user.role = 'owner';
  owner.user.role = 'editor';
  await club.check();
  await loseAndReturn(club, club.dice.pick([page, owner]));
}

async function compact(club: Club): Promise<void> {
  for (const page of club.pages) await club.expectCall(page, 'take a snapshot', (group) => group.snapshot());
}

/** The owner writes until she has sealed the group, which no command waits for, and then once more. */
export async function writeSealed(club: Club): Promise<void> {
  const { owner } = club;
  // An idle page does not ask again, and a refused one only after 30 s.
  for (let writes = 0; !club.hasLockout; writes++) {
    if (writes === 10) club.report.fail('liveness', "the group is not sealed, although every page runs today's build");
    await club.write(owner);
    if (!(await club.scheduler.until(() => club.hasLockout, 500))) await club.scheduler.sleep(5000);
  }
  await club.write(owner);
  club.register.checkSeal(owner.name, owner.group?.state ?? []);
}

export async function updateAll(club: Club): Promise<void> {
  for (const page of club.pages) page.update();
  await club.settle();
  await writeSealed(club);
}

export const userSteps: readonly ClubStep[] = [
  { name: 'lose a browser and return', weight: 4, take: (club) => loseAndReturn(club, club.pick(hasLink)) },
  { name: 'replace a link', weight: 2, take: replaceLink },
  { name: 'remove a user', weight: 1.5, take: removeUser },
  { name: 'end a link during its question', weight: 1, take: endDuringQuestion },
  { name: 'open links beside a stale member', weight: 1, take: meetStaleMember },
  { name: 'decline a link', weight: 1, take: decline },
  { name: 'change the owner', weight: 1, take: changeRole },
  { name: 'update every page', weight: 2, take: updateAll },
  { name: 'compact the logs', weight: 1.5, take: compact },
];
