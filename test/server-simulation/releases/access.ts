/**
 * Removes users and revokes links in the plan `releases`, and checks what the browsers without access receive.
 *
 * One change is in progress at a time. If a fault hides its outcome, no newcomer arrives until it has been
 * repeated. So every user's link is valid until it has admitted that user, and only an outsider may be refused.
 */
import type { Index } from '../../../src/core/types.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { ListGroup } from './ledger.ts';
import type { Team } from './team.ts';
import type { WatchedBrowser } from './watched-browser.ts';

/** A removed browser may still receive entries until the members that it is linked to know of the removal. */
const graceMs = 1000;
const options = { timeoutMs: 20_000 };

const userOf = ({ users }: ListGroup, { identity }: WatchedBrowser) =>
  users.list.find(({ devices }) => devices.includes(identity.host));

/** Returns the highest log index whose command or state a message reveals; 0 if it reveals none. */
function revealedIndex(message: MemberMessage): Index {
  if (message.kind === 'AppendEntries' || message.kind === 'CommittedEntries')
    return message.entries.findLast(({ kind, data }) => kind === 'command' && data.length > 0)?.index ?? 0;
  const { kind } = message;
  const isSnapshot = kind === 'InstallSnapshot' || kind === 'CommittedSnapshot' || kind === 'SnapshotCopy';
  return isSnapshot ? message.snapshot.index : 0;
}

/** Makes an owner's calls, in the backend or in a tab. Resolves with whether they have succeeded. */
async function asOwner(team: Team, calls: (group: ListGroup) => Promise<void>): Promise<boolean> {
  if (team.plan.server === 'backend') return team.inBackend((group) => calls(group).then(() => null));
  const { owner } = team;
  if (owner === undefined) return false;
  try {
    await owner.call(calls);
    return true;
  } catch (error) {
    team.ledger.failed(owner.name, 'a change of access', error);
    return false;
  }
}

/** Returns whether the group has roles, has admitted every user, and seems able to commit. */
function mayChangeAccess(team: Team): boolean {
  const { plan, working, owner, users, accessChange } = team;
  const group = (plan.server === 'backend' ? working[0] : owner)?.group;
  if (accessChange !== null || !group?.me || !group.status().quorum.reached) return false;
  return users.every((browser) => userOf(group, browser) !== undefined);
}

/** Fails the run if the browser receives anything that follows `lastIndex` in the log. */
export function shutOut({ report }: Team, browser: WatchedBrowser, who: string, lastIndex: Index): void {
  browser.onMessage = (message) => {
    const index = revealedIndex(message);
    if (index <= lastIndex) return;
    const what = `${message.kind} with index ${index} from ${message.from.slice(0, 4)}`;
    report.fail('rights', `${browser.name}, ${who}, receives ${what}, but may only know the log up to ${lastIndex}`);
  };
}

/** Makes the pending change, if there is one, and creates the link for later newcomers. Returns false if that fails. */
export async function finishAccessChange(team: Team): Promise<boolean> {
  const { accessChange: change, invite: oldLink, report, scheduler } = team;
  if (change === null) return true;
  let changedAt = 0;
  const isDone = await asOwner(team, async (group) => {
    await group.read(() => null, options);
    const user = change.kind === 'removal' ? userOf(group, change.browser) : undefined;
    if (user !== undefined) await group.users.remove(user.id, options);
    const links = change.kind === 'revocation' ? group.invites.list : [];
    for (const { id, role, endedBy } of links)
      if (endedBy === null && role !== 'server') await group.invites.revoke(id, options);
    team.invite = await group.invites.create({ role: 'editor', ...options });
    changedAt = group.status().member.applied;
  });
  if (!isDone) return false;
  team.accessChange = null;
  report.tell(`the ${change.kind} is done`);
  report.count(change.kind);
  if (change.kind === 'removal') {
    await scheduler.sleep(graceMs);
    const commits = [...team.visits].map(({ member }) => member?.components.raft.commit ?? 0);
    shutOut(team, change.browser, 'who was removed', Math.max(changedAt, ...commits));
    return true;
  }
  const stranger = await team.newBrowser();
  stranger.link = oldLink;
  team.ledger.outsiders.add(stranger.name);
  // A member that has missed the start of access control still serves its own log to the original link.
  shutOut(team, stranger, 'whose link was revoked', team.plan.may === 'all' ? 0 : changedAt);
  return true;
}

/** Removes one of the `candidates`, but never the founder. Returns false if that cannot be tried now. */
export async function removeUser(team: Team, candidates: readonly WatchedBrowser[] = team.users): Promise<boolean> {
  const browser = team.dice.pick(candidates.filter((one) => one !== team.browsers[0]));
  if (browser === undefined || !mayChangeAccess(team)) return false;
  team.report.tell(`an owner removes ${browser.name}`);
  team.ledger.outsiders.add(browser.name);
  team.accessChange = { kind: 'removal', browser };
  await finishAccessChange(team);
  return true;
}

/** Revokes all links, of which a new outsider has one. Returns false if that cannot be tried now. */
export async function revokeLinks(team: Team): Promise<boolean> {
  if (!mayChangeAccess(team)) return false;
  team.report.tell('an owner revokes the links');
  team.accessChange = { kind: 'revocation' };
  await finishAccessChange(team);
  return true;
}
