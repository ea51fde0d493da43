/** The recoveries and rollbacks of the plan `personal-links`. Most return to a time before a link ended. */
import assert from 'node:assert/strict';
import type { ConfirmLink } from '../../../src/group/personal-links.ts';
import { copiedWithinMs } from '../page.ts';
import type { SimServer } from '../server.ts';
import { currentBuild } from './builds.ts';
import { ClubPage } from './club-page.ts';
import { backupEveryMs, type Club } from './club.ts';
import {
  admit,
  type ClubStep,
  expectReturn,
  followLink,
  hasLink,
  isNoOwner,
  linkOf,
  loseAndReturn,
  remove,
  saveLink,
  tryEndedLink,
  updateAll,
  writeSealed,
} from './user-steps.ts';

const serverOf = ({ server }: Club): SimServer => server ?? assert.fail('the group has no server');

/** Everybody goes offline, and the owner loses her browser. She opens her link while only `source` is online. */
async function recoverFrom(club: Club, source: ClubPage): Promise<void> {
  const { owner, dice, scheduler, report } = club;
  const manner = dice.pick(['leaves', 'crashes'] as const);
  for (const page of club.online.filter(isNoOwner)) {
    page.close(manner);
    // The last but one voter may leave before she has handed over her vote, so the others need not settle.
    if (manner === 'leaves') await scheduler.until(() => club.areSettled(club.online), 10_000);
  }
  club.lose(owner);
  await scheduler.sleep(dice.duration(1000, 20_000));
  source.reopen();
  const phone = await club.newBrowser(owner.user);
  let isConfirmed = false;
  const confirm: ConfirmLink = (question) => {
    if (question.source?.id !== source.user.id)
      report.fail('no-silent-failure', `the question does not name ${source.name}`);
    isConfirmed = true;
    return true;
  };
  const others = dice.chance(0.25) ? [new ClubPage(phone.init)] : [];
  for (const tab of [phone, ...others]) followLink(club, tab, confirm);
  await club.expectThat(() => isConfirmed, `${phone.name} is not offered a recovery`);
  if (dice.chance(0.3)) {
    await scheduler.sleep(dice.duration(1, 500));
    phone.close('crashes');
    followLink(club, phone, confirm);
    report.count('crash during a recovery');
  }
  for (const tab of [phone, ...others]) await expectReturn(club, tab);
  for (const tab of others) tab.close('leaves');
  club.pages.add(phone);
  if (source.build !== currentBuild) report.count('recovery from a released member');
}

/**
 * The source has missed a removal, which may be its own, or the replacement of a link. The recovery can undo that one
 * change (docs/guides/guarantees.md), so its author repeats it before the next check. No other link may come back.
 */
async function recoverFromStale(club: Club): Promise<void> {
  const { dice, register, report, scheduler } = club;
  const source = club.pick(isNoOwner);
  const affected = club.pick(isNoOwner);
  const isRemoval = affected === source || !hasLink(affected) || dice.chance(0.3);
  const ended = affected.user.link ?? undefined;
  const kept = register.acknowledged;
  source.close('leaves');
  await club.settle();
  await (isRemoval ? remove : saveLink)(club, affected);
  await club.write(club.owner);
  register.rollBackTo(kept);
  await recoverFrom(club, source);
  if (affected === source) report.count('recovery from a removed user');

  await club.reopenAll();
  const leaderOf = ({ group }: ClubPage): string | null => group?.status().member.leader ?? null;
  const { owner } = club;
  const follows = (page: ClubPage): boolean => leaderOf(page) !== null && leaderOf(page) === leaderOf(owner);
  await scheduler.until(() => club.online.every(follows), 60_000);
  for (const page of club.online)
    if (!follows(page)) report.fail('liveness', `${page.name} does not follow, and ${page.describe()}`);
  await (isRemoval ? remove : saveLink)(club, affected);
  if (isRemoval) await admit(club, affected.build);
  await tryEndedLink(club, ended);
}

/** Waits for the server to lead. The operator runs `--recover` if its log asks for that. */
async function followServerLog(club: Club): Promise<void> {
  const server = serverOf(club);
  const isAsked = (): boolean => [...server.advice.values()].some((line) => line.includes('--recover'));
  await club.expectThat(() => club.areSettled(club.online) || isAsked(), 'the server neither leads nor asks for help');
  const id = club.owner.group?.id;
  if (club.areSettled(club.online) || id === undefined) return;
  const result = await server.serving?.command((operations) => operations.recover({ id }));
  club.report.tell(`--recover: ${String(result)}`);
  if (typeof result === 'string') club.report.count('group recovered');
}

/**
 * Ends a link, and then lets `goBack` return the server to older data. The link must stay ended.
 * @param isUnnoticed whether the server cannot know at first that its data is old. The link is then opened only later.
 */
async function endLinkBefore(club: Club, goBack: () => Promise<void>, isUnnoticed = false): Promise<void> {
  const page = club.pick(hasLink);
  const ended = linkOf(page);
  await (isNoOwner(page) && club.dice.chance(0.4) ? remove : saveLink)(club, page);
  await club.write(club.owner);
  await club.check();
  await goBack();
  const refusal = isUnnoticed ? null : tryEndedLink(club, ended);
  // Pages need a moment to notice that their leader has changed.
  await club.scheduler.sleep(5000);
  await followServerLog(club);
  await (refusal ?? tryEndedLink(club, ended));
  await club.check();
  await (page.user.isRemoved ? admit(club, currentBuild) : loseAndReturn(club, page));
}

async function restore(club: Club, path: string): Promise<void> {
  const result = await serverOf(club).serving?.command(
    async (operations) => (await operations.restore({ path })).report,
  );
  club.report.tell(`--restore: ${String(result)}`);
  if (typeof result !== 'string') club.report.fail('liveness', 'the operator cannot restore the group');
  await club.scheduler.sleep(0);
}

/** The operator rolls the group back to a backup. */
async function rollGroupBack(club: Club): Promise<void> {
  const kept = club.register.acknowledged;
  await club.scheduler.sleep(1.5 * backupEveryMs);
  const files = serverOf(club).files.find(new RegExp(`^${club.owner.group?.id}\\..*\\.flotilla$`));
  const { path } = files.toSorted((a, b) => a.createdAt - b.createdAt).at(-1) ?? assert.fail('there is no backup');
  await endLinkBefore(club, () => {
    club.register.rollBackTo(kept);
    return restore(club, path);
  });
}

/** The server restarts on an old copy of its volume, and recovers the group from the browsers. Nothing may be lost. */
function rollVolumeBack(club: Club): Promise<void> {
  const server = serverOf(club);
  server.copyStore();
  // Until the backup folder has the link's end, only a browser can reveal the rollback (docs/guides/guarantees.md).
  const isUnnoticed = club.dice.chance(0.5);
  const goBack = async (): Promise<void> => {
    if (!isUnnoticed) await club.scheduler.sleep(copiedWithinMs);
    await server.whileDown(() => {
      club.report.tell("the server's volume is rolled back");
      server.storeCopy?.restore();
      return club.scheduler.sleep(club.dice.duration(100, 3000));
    });
  };
  return endLinkBefore(club, goBack, isUnnoticed);
}

/**
 * The server returns to a copy from before the seal, and accepts commands from a page that has missed all since. Either
 * history is sealed: that page's if it is the owner's. The merge must not run the sealed commands unsealed.
 */
export async function mergeAcrossSeal(club: Club): Promise<void> {
  const { scheduler, dice, report, owner } = club;
  const server = serverOf(club);
  const stale = dice.chance(0.6) ? owner : club.pick(isNoOwner);
  if (!club.hasLockout) report.count('seal rolled back');
  server.copyStore();
  // A newer backup would reveal the rollback.
  const restoreBackups = server.files.copy();
  stale.close('leaves');
  stale.update();
  await (stale === owner ? club.write(club.pick(isNoOwner)) : updateAll(club));
  for (const page of club.online) page.close('crashes');
  await server.whileDown(() => {
    report.tell("the server's volume and its backups are rolled back");
    server.storeCopy?.restore();
    restoreBackups();
    return scheduler.sleep(dice.duration(100, 1000));
  });
  stale.reopen();
  // A server that notices the rollback all the same waits for the other browsers.
  if (await scheduler.until(() => club.areSettled([stale]), 15_000))
    await (stale === owner ? writeSealed(club) : club.write(stale));
  await club.reopenAll();
  await scheduler.sleep(5000);
  await followServerLog(club);
  if (server.journal.some((line) => line.includes('run again'))) report.count('histories merged');
}

/** The server is down, and the owner gives up on it. Her browser has everything, so nothing may be lost. */
function recoverWithoutServer(club: Club): Promise<void> {
  const { scheduler, dice } = club;
  return endLinkBefore(club, () =>
    serverOf(club).whileDown(async () => {
      await scheduler.sleep(6000);
      await club.expectCall(club.owner, 'recover', (group) => group.recover({ acceptDataLoss: true }));
      await scheduler.sleep(dice.duration(10, 4000));
    }),
  );
}

export const recoverySteps: readonly ClubStep[] = [
  { name: 'recover by link', weight: 2.5, isHosted: false, take: (club) => recoverFrom(club, club.pick(isNoOwner)) },
  { name: 'recover by link from a stale member', weight: 3, isHosted: false, take: recoverFromStale },
  { name: 'roll the group back', weight: 2, isHosted: true, take: rollGroupBack },
  { name: 'roll the volume back', weight: 1.5, isHosted: true, take: rollVolumeBack },
  { name: 'merge across the seal', weight: 4, isHosted: true, take: mergeAcrossSeal },
  { name: 'recover while the server is down', weight: 1.5, isHosted: true, take: recoverWithoutServer },
];
