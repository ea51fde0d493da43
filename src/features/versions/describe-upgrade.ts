/** The English sentences of `PendingUpgrade.userMessage`. */
import type { AwaitedVoter, PendingUpgrade } from '../../group/versions.ts';

/** How many owners a sentence names. A backend's group can have any number. */
const maxOwners = 3;

function listOf(items: readonly string[], conjunction: 'and' | 'or'): string {
  const last = items.at(-1) ?? '';
  return items.length > 1 ? `${items.slice(0, -1).join(', ')} ${conjunction} ${last}` : last;
}

/** Returns the voters as the subject of a clause, such as "Ann and 2 other browsers". */
function subjectOf(voters: readonly AwaitedVoter[]): string {
  const others = voters.filter(({ isSameBrowser }) => !isSameBrowser);
  const parts = others.flatMap(({ name }) => name ?? []);
  const unnamed = others.length - parts.length;
  if (unnamed > 0) parts.push(unnamed === 1 ? 'another browser' : `${unnamed} other browsers`);
  if (others.length < voters.length) parts.push('another tab of this browser');
  return listOf(parts, 'and');
}

export function describeUpgrade({
  voters,
  owners,
  awaitsCreator,
}: Omit<PendingUpgrade, 'from' | 'userMessage'>): string {
  const outdated = voters.filter(({ isConnected }) => isConnected);
  const offline = voters.filter(({ isConnected }) => !isConnected);
  const steps: string[] = [];
  if (outdated.length > 0) steps.push(`for ${subjectOf(outdated)} to reload`);
  if (offline.length > 0) steps.push(`for ${subjectOf(offline)} to come online`);
  if (owners !== null && owners.length > 0) {
    const names = owners.flatMap(({ name }) => name ?? []).slice(0, maxOwners);
    const who = names.length > 0 ? `an owner (${listOf(names, 'or')})` : 'an owner';
    steps.push(`for ${who} to open the new version`);
  }
  if (awaitsCreator) steps.push('for the creator to open the new version, because it adds roles');
  // Only a backend's group has no other owner.
  if (owners?.length === 0) return 'The update is waiting for the server.';
  return steps.length === 0 ? 'The update is not complete yet.' : `The update is waiting ${listOf(steps, 'and')}.`;
}
