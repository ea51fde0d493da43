/** Says what keeps a group from working normally, and which steps this user can take against it. */
import { mismatchSentences } from '../group/cause-sentences.ts';
import { peopleOf } from '../group/personal-links.ts';
import { separateSideSentences } from '../group/split.ts';
import type { GroupStatus } from '../group/status.ts';
import { type GroupId, hostOf } from '../ids.ts';
import type { SomeGroup, SyncContext, Updates } from './context.ts';
import type { LostCopy } from './lost-copy.ts';
import type { SyncQuestion } from './texts.ts';
import type { NoticeAction, SyncNotice } from './types.ts';

const waitsForMismatch = ({ cause }: GroupStatus): boolean => cause?.kind === 'version-mismatch';

/**
 * Returns the status if it has a problem. A notice explains a `versionProblem`, which must not hide a lesser one.
 * Another explains an outdated peer that this page does not wait for.
 */
function statusWithProblem(group: SomeGroup): GroupStatus | null {
  const status = group.status();
  if (status.problem === undefined || status.problem === separateSideSentences.rejected) return null;
  if (status.problem === mismatchSentences['peer-outdated'] && !waitsForMismatch(status)) return null;
  if (status.problem !== status.versionProblem) return status;
  const { server, mismatch } = group.control.owner.status();
  const outdatedServer = mismatch?.cause.reason === 'server-outdated' ? mismatchSentences['server-outdated'] : null;
  const serverProblem = server?.userProblem ?? server?.problem ?? outdatedServer;
  const problem = status.storageProblem ?? status.signalingProblem ?? serverProblem;
  return problem ? { ...status, problem } : null;
}

const isYielding = ({ yieldState }: SomeGroup): boolean => yieldState === 'waiting' || yieldState === 'needs-invite';

/** Returns what to ask before a recovery; null if none would help. */
function recoveryQuestion({ group, texts }: SyncContext): SyncQuestion | null {
  // A recovery would not help this browser to join, and cancelling continues its own side without one.
  if (isYielding(group)) return null;
  // N9: a refused member may have newer commands, and an update brings it back.
  if (group.control.owner.status().mismatch?.mayBeNeeded === true) return null;
  if (group.serverLoss !== null) return group.serverLoss === 'lost' ? texts.recoverHere : null;
  const { cause } = group.status();
  if (cause?.kind === 'no-quorum') {
    const [first, second] = cause.missing;
    return texts.recover(first?.name && second === undefined ? first.name : null);
  }
  const awaitsSuccessor = cause?.kind === 'electing' && group.control.replica().member.isLeaderHalted;
  return awaitsSuccessor || cause?.kind === 'stale-data' ? texts.recover(null) : null;
}

/** Whether only an owner's browser could recover the group, and none is connected or could return by a link. */
function dependsOnAbsentOwner(context: SyncContext): boolean {
  const { group, host, options } = context;
  const people = options.people === false ? null : peopleOf(group);
  if (people === null || recoveryQuestion(context) === null || host.mayRecover()) return false;
  const { server, link } = group.status();
  const owners = people.ownerFacts()?.owners;
  if (owners === undefined || server !== undefined) return false;
  const available = new Set([...link.connected.map(hostOf), ...people.links.list.map(({ device }) => device)]);
  return !group.users.list.some(({ id, devices }) => owners.includes(id) && devices.some((one) => available.has(one)));
}

/** Returns the sentences for `SyncTexts.status`. */
export function problemsOf(context: SyncContext): string[] {
  const { group, host, texts } = context;
  const status = statusWithProblem(group);
  const problems: string[] = [];
  if (isYielding(group)) {
    problems.push(group.yieldState === 'waiting' ? texts.joinWaits : texts.joinNeedsInvite);
    // The sentences about a split or about stale data would only repeat that.
    if (status?.cause?.kind === 'stale-data' || hasSplitNotice(context)) return problems;
  } else if (group.split !== null) problems.push(texts.split(group.split.isSurvivor));
  if (host.replacements.isUndismissed('lastDivergence')) problems.push(texts.replaced);
  if (host.replacements.isUndismissed('lastReplayDifference')) problems.push(texts.replayDiffers);
  if (status !== null) problems.push(texts.problem(status));
  if (recoveryQuestion(context) !== null && !host.mayRecover()) problems.push(texts.askOwner);
  return problems;
}

/** Returns the sentences that follow the problems. They only inform, so the changes of this side count as saved. */
export function remarksOf({ group, texts }: SyncContext): string[] {
  if (group.control.owner.status().separateSide !== 'rejected' || isYielding(group)) return [];
  // Without a leader, `problem` has said it already.
  return statusWithProblem(group)?.problem?.includes(separateSideSentences.rejected) ? [] : [texts.split(true)];
}

/** Returns the notice about an outdated peer, unless the status line says that this page waits for it. */
export function outdatedPeerNotices({ group, texts }: SyncContext): SyncNotice[] {
  const status = group.status();
  const cause = group.control.owner.status().mismatch?.cause;
  if (cause?.reason !== 'peer-outdated' || waitsForMismatch(status)) return [];
  const problem = `${mismatchSentences[cause.reason].replace(/^./, (first) => first.toUpperCase())}.`;
  const text = texts.problem({ ...status, cause, problem });
  return [{ id: 'outdated-peer', kind: 'update', text, actions: [] }];
}

function hasSplitNotice({ group }: SyncContext): boolean {
  const { splitProblem, separateSide } = group.control.owner.status();
  return group.split?.isSurvivor === true || (splitProblem ?? separateSide) !== undefined;
}

/** One button ends all sentences of the status line that only inform. */
async function dismiss(context: SyncContext): Promise<void> {
  const { group, host } = context;
  if (hasSplitNotice(context)) group.dismissSplit();
  if (host.replacements.hasUndismissed) await host.replacements.dismiss();
}

/** Returns the steps that a user can take while this page does not reproduce the saved state (C36, C42). */
export function waysOutOfReplay(context: SyncContext): NoticeAction[] {
  const { group, host, texts, environment } = context;
  const actions = downloadOf(context, group.id, texts.exportData);
  const startNew = environment.outlets?.newGroup(group.id);
  if (context.options.copy) actions.push(context.action(texts.copyReplay, () => copyState(context)));
  else if (startNew) actions.push(context.action(texts.startNew, startNew));
  const stop = host.receiptStop();
  if (stop?.mayOverrule === false) return actions;
  const question = stop === null ? texts.acceptReplay : texts.overrule;
  return [...actions, context.action(question, () => group.acceptReplay(), 'danger')];
}

/** Returns the steps that get at the copy of a replaced state. It has no command that the group lacks. */
export function waysToCopy(context: SyncContext, { id, cause, content }: LostCopy): NoticeAction[] {
  if (cause === undefined) return [];
  const actions = downloadOf(context, id, context.texts.exportCopy);
  const hasShownState = cause === 'contradicted' && content !== null && content.fidelity !== 'differs';
  if (!hasShownState || !context.options.copy) return actions;
  const copy = async (): Promise<void> => {
    await context.options.copy?.(content.state);
  };
  return [...actions, context.action(context.texts.copyEarlier, copy)];
}

function downloadOf(context: SyncContext, id: GroupId, question: SyncQuestion): NoticeAction[] {
  const { host, texts, environment } = context;
  const { outlets } = environment;
  if (outlets === undefined) return [];
  const download = async (): Promise<void> =>
    outlets.download(`${texts.exportFileName}.flotilla`, await host.exportStore(id));
  return [context.action(question, download)];
}

export async function copyState(context: SyncContext): Promise<void> {
  await context.options.copy?.(context.state());
}

/** Adds what joining would undo to a question, after its first paragraph. */
function withUndone({ host, texts }: SyncContext, question: SyncQuestion): SyncQuestion {
  const { hasEndedLink = false, names = [] } = host.undoneByYield() ?? {};
  const warnings = [
    ...(hasEndedLink ? [texts.joinRevivesLink] : []),
    ...(names.length > 0 ? [texts.joinRestoresAccess(names)] : []),
  ];
  const paragraphs = question.slice(1, -1).toSpliced(1, 0, ...warnings);
  return [question[0], ...paragraphs, question.at(-1) ?? ''];
}

export function waysOut(context: SyncContext, updates: Updates): NoticeAction[] {
  const { group, host, texts } = context;
  const actions: NoticeAction[] = [];
  // Yielding and recovering stop the group, which continues when it is opened again.
  const reopen = (): void => updates.reopen();

  if (isYielding(group)) return [context.action(texts.cancelJoin, () => group.cancelYield().then(reopen))];
  if (hasSplitNotice(context) || host.replacements.hasUndismissed) {
    actions.push(context.action(texts.dismiss, () => dismiss(context)));
  }
  if (group.split?.isSurvivor === false) {
    actions.push(
      context.action(withUndone(context, texts.join), () => group.yieldToSurvivor().then(reopen), 'primary'),
    );
  } else if (hasSplitNotice(context) && group.yieldState === 'possible') {
    actions.push(context.action(withUndone(context, texts.joinOther), () => group.yieldSide().then(reopen)));
  }
  if (group.status().cause?.kind === 'earlier-change') {
    actions.push(context.action(texts.sendAnyway, () => group.sendAnyway()));
  }
  const question = recoveryQuestion(context);
  if (question !== null && host.mayRecover()) {
    actions.push(context.action(question, () => group.recover({ acceptDataLoss: true }).then(reopen), 'danger'));
  }
  if (context.options.copy) {
    const copy = (): Promise<void> => copyState(context);
    if (group.serverLoss === 'deleted') actions.push(context.action(texts.copy, copy, 'primary'));
    else if (dependsOnAbsentOwner(context)) actions.push(context.action(texts.copyWithoutOwner, copy));
  }
  return actions;
}
