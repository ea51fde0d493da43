/** What users do with roles, invites and links. */
import { RaftError } from '../../../src/errors.ts';
import type { EndedInvite } from '../../../src/group/users.ts';
import type { AccessKind } from '../../../src/identity/derived-keys.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import type { Browser } from '../browser.ts';
import type { Acknowledgement } from '../model/ledger.ts';
import { type Link, type ModelRole, ranks } from '../model/rights.ts';
import type { Page, SimGroup } from '../page.ts';
import { dayMs } from '../plan.ts';
import type { Site } from '../site.ts';
import type { Stage } from '../stage.ts';
import { withPage } from './page-steps.ts';
import type { Step } from './step.ts';

type Terms = Pick<Link, 'role' | 'isSingleUse' | 'until'>;

const someRole = ({ dice }: Stage): ModelRole => dice.pick(['reader', 'reader', 'editor', 'editor', 'owner']);

/**
 * Makes a call that only an owner may make. Resolves with null unless it is acknowledged.
 * @param settled called when the call can no longer take effect later
 */
async function manage<Result>(
  page: Page,
  { scheduler, report }: Stage,
  what: string,
  call: (group: SimGroup) => Promise<Result>,
  settled: () => void = () => undefined,
): Promise<{ readonly result: Result; readonly acknowledgement: Acknowledgement } | null> {
  const startedAt = scheduler.now;
  const forget = page.process.atExit(() => (page.site.isManaging = false));
  page.site.isManaging = true;
  report.tell(`${page.name} tries to ${what}`);
  const answer = await page.call(async (group) => ({ result: await call(group), acknowledgement: page.acknowledge() }));
  forget();
  page.site.isManaging = false;
  if (!(answer instanceof RaftError) || answer.outcome === 'not-done') settled();
  if (answer === null) return null;
  report.tell(`${page.name}: ${what}: ${answer instanceof RaftError ? `${answer.code}, ${answer.outcome}` : 'done'}`);
  if (answer instanceof RaftError) return null;
  page.checkRole('owner', startedAt, `managed to ${what}`);
  return answer;
}

export async function invite(
  page: Page,
  stage: Stage,
  terms: Terms,
): Promise<{ readonly link: Link; readonly made: Acknowledgement } | null> {
  const { role, isSingleUse, until } = terms;
  // An application adds a lifetime to the date on its own clock.
  const localUntil = until + page.browser.computer.clockErrorMs;
  const options = { role, ...(isSingleUse && { uses: 1 }), ...(until < Infinity && { until: localUntil }) };
  if (isSingleUse || until < Infinity) {
    if (role !== 'reader' && !(await revokeOriginal(page, stage, 'full'))) return null;
    if (!(await revokeOriginal(page, stage, 'read-only'))) return null;
  }
  const answer = await manage(page, stage, `invite ${JSON.stringify(options)}`, (group) =>
    group.invites.create(options),
  );
  if (answer === null) return null;
  const link = page.site.rights.addLink({ ...terms, text: answer.result, knownAt: stage.scheduler.now });
  stage.report.tell(`that is ${link.name}`);
  return { link, made: answer.acknowledgement };
}

/** Ends a link from before access control, as the guide says to. Returns whether it has ended. */
async function revokeOriginal(page: Page, stage: Stage, access: AccessKind): Promise<boolean> {
  const { site, group } = page;
  const grants = (role: string): boolean => (role === 'reader') === (access === 'read-only');
  const entry = group?.invites.list.findLast(({ by, role }) => by === null && grants(role));
  if (site.plan.accessControlFrom !== 2 || entry?.endedBy !== null) return true;
  const isOriginal = ({ text, role }: Link): boolean =>
    text !== null && grants(role) && decodeInvite(text).key === undefined;
  if (site.entrance && isOriginal(site.entrance.link)) site.entrance = null;
  // A room's name grants that link.
  if (site.nameLink !== null && access === 'full') site.mayBeClosedByName = true;
  excuseUnlisted(page, isOriginal);
  const answer = await manage(page, stage, `revoke the original ${access} link`, ({ invites }) =>
    invites.revoke(entry.id),
  );
  if (answer === null) return false;
  for (const { endings } of site.rights.links.filter(isOriginal)) endings.push(answer.acknowledgement);
  return true;
}

function addSuccessors({ rights }: Site, ended: readonly EndedInvite[], now: number): void {
  for (const { newLink, role, uses, until } of ended) {
    if (newLink === null || !(role in ranks)) continue;
    const terms = { role: role as ModelRole, isSingleUse: uses === 1, until: until ?? Infinity };
    rights.addLink({ ...terms, text: newLink, knownAt: now });
  }
}

/**
 * A recovery drops the members that are offline, so enabling access control afterwards does not list them. Until such
 * a browser returns, only its link admits it (docs/guides/access-control.md). Call this before links may be revoked.
 */
function excuseUnlisted({ site, group }: Page, mayEnd: (link: Link) => boolean): void {
  if (site.plan.accessControlFrom !== 2 || site.ledger.rollbacks === 0) return;
  const listed = group?.users.list.flatMap(({ devices }) => devices) ?? [];
  for (const [{ identity }, visitor] of site.visitors) {
    if (!listed.includes(identity.host) && (visitor.link === null || mayEnd(visitor.link))) visitor.admission = null;
  }
}

/** Gives a user another role, or removes the user. */
export function changeRole(
  page: Page,
  stage: Stage,
  role: ModelRole,
  among: 'all' | 'voters' | Browser = 'all',
): boolean {
  const { site, group } = page;
  const { dice, scheduler, report } = stage;
  const candidates = [...site.visitors].flatMap(([browser, visitor]) => {
    const user = group?.users.list.find(({ devices }) => devices.includes(browser.identity.host));
    // If the backend is an owner, the group would let the last browser among the owners step down.
    const isSelf = browser === page.browser && (role === 'none' || site.plan.isCreatedByBackend);
    const isExcluded = isSelf || browser.user !== null;
    return user === undefined || isExcluded ? [] : { browser, visitor, user };
  });
  const voters = stage
    .pagesOf(site)
    .flatMap(({ isVoter, browser }) => (isVoter && browser !== page.browser ? browser : []));
  const eligible = among === 'voters' ? voters : [among];
  const target = dice.pick(candidates.filter(({ browser }) => among === 'all' || eligible.includes(browser)));
  if (target === undefined) return false;
  const { browser, visitor, user } = target;
  const proposedAt = scheduler.now;
  const settle = site.rights.grant(browser.name, role);
  if (role === 'none') visitor.mayBeRemoved = true;
  if (ranks[role] < ranks.editor || user.role === 'reader') visitor.mayHaveOtherAccess = true;
  // A lower role ends the links that grant more. Those from before access control grant ownership.
  const mayEnd = (link: Link): boolean => ranks[role] < ranks[link.role];
  if (site.entrance !== null && mayEnd(site.entrance.link)) site.entrance = null;
  excuseUnlisted(page, mayEnd);
  if (site.rights.links.some((link) => link.text === null && mayEnd(link))) site.mayBeClosedByName = true;
  if (ranks[role] < ranks.editor) site.ledger.excuseOutboxes();
  const what = role === 'none' ? `remove ${browser.name}` : `make ${browser.name} ${role}`;
  const change = ({ users }: SimGroup): Promise<readonly EndedInvite[]> =>
    role === 'none' ? users.remove(user.id) : users.setRole(user.id, role);
  const unsettled = { author: page.browser };
  site.unsettledChanges.add(unsettled);
  const settled = (): void => {
    settle(scheduler.now);
    site.unsettledChanges.delete(unsettled);
  };
  void manage(page, stage, what, change, settled).then((answer) => {
    if (answer === null) return;
    const { result, acknowledgement } = answer;
    report.count(role === 'none' ? 'removal' : 'role changed');
    const endsLinks = role === 'none' || result.length > 0;
    site.rights.restrict({ browser: browser.name, role, proposedAt, acknowledgement }, endsLinks);
    addSuccessors(site, result, scheduler.now);
  });
  return true;
}

function revoke(page: Page, stage: Stage): boolean {
  const { site, group } = page;
  const entry = stage.dice.pick(group?.invites.list.filter(({ link, endedBy }) => link !== null && !endedBy) ?? []);
  const links = site.rights.links.filter(({ text }) => text === entry?.link);
  if (entry === undefined || links[0] === undefined) return false;
  if (site.entrance?.link.text === entry.link) site.entrance = null;
  excuseUnlisted(page, (link) => links.includes(link));
  void manage(page, stage, `revoke ${links[0].name}`, ({ invites }) => invites.revoke(entry.id)).then((answer) => {
    if (answer === null) return;
    stage.report.count('revocation');
    for (const { endings } of links) endings.push(answer.acknowledgement);
  });
  return true;
}

/** Reads a getter, and hands out the link with the most that it may grant. */
export async function shareLink(page: Page, stage: Stage, getter: 'invite' | 'readOnlyInvite'): Promise<Link | null> {
  const { rights, plan } = page.site;
  const links = await page.call((group) => Promise.resolve({ text: group[getter], readOnly: group.readOnlyInvite }));
  if (links === null || links instanceof RaftError) return null;
  const { text, readOnly } = links;
  const known = rights.links.find((link) => link.text === text);
  if (getter === 'readOnlyInvite' && known !== undefined && known.role !== 'reader') {
    stage.report.fail('rights', `the readOnlyInvite of ${page.name} is ${known.name}, which grants ${known.role}`);
  }
  if (known !== undefined) return known;
  const isFirst = plan.accessControlFrom === 1 && rights.links.every((link) => link.text === null);
  // `invite` falls back to the read-only link.
  const role = text === readOnly ? 'reader' : isFirst ? 'editor' : page.site.ceilingOf(page.browser, 0);
  const link = rights.addLink({ text, role, isSingleUse: false, until: Infinity, knownAt: stage.scheduler.now });
  stage.report.tell(`the ${getter} of ${page.name} is ${link.name}`);
  return link;
}

/** Mostly an owner acts. Others try as well, and must be refused. */
function asOwner(action: (page: Page, stage: Stage) => unknown): Step['take'] {
  return (stage, site) => {
    const users = stage.pagesOf(site).filter(({ group }) => (group?.me ?? null) !== null);
    const page = stage.dice.pick(stage.dice.chance(0.9) ? users.filter((p) => p.group?.me?.role === 'owner') : users);
    return page !== undefined && !site.isManaging && action(page, stage) !== false;
  };
}

export const accessSteps: readonly Step[] = [
  {
    name: 'invite',
    weight: 6,
    isInEveryRun: true,
    take: asOwner((page, stage) => {
      const { dice, scheduler } = stage;
      const until = dice.chance(0.3) ? Math.floor(scheduler.date) + dice.pick([3000, dayMs]) : Infinity;
      return invite(page, stage, { role: someRole(stage), isSingleUse: dice.chance(0.4), until });
    }),
  },
  { name: 'set a role', weight: 7, take: asOwner((page, stage) => changeRole(page, stage, someRole(stage))) },
  { name: 'remove a person', weight: 7, take: asOwner((page, stage) => changeRole(page, stage, 'none')) },
  {
    name: 'restrict a voter',
    weight: 2,
    take: asOwner((page, stage) => changeRole(page, stage, stage.dice.pick(['reader', 'none']), 'voters')),
  },
  { name: 'revoke an invite', weight: 5, take: asOwner(revoke) },
  {
    name: 'share a link',
    weight: 4,
    take: withPage((page, stage) => shareLink(page, stage, stage.dice.pick(['invite', 'readOnlyInvite']))),
  },
];
