/**
 * Decides whether a change waits for an upgrade. A waiting change is a kept row, which the optimistic state does not
 * show. So a change that is known to wait is not proposed first, and each is judged after those that wait already.
 */
import { RaftError } from '../errors.ts';
import type { CommandPreview, SyncContext } from './context.ts';
import type { KeptList } from './kept-list.ts';
import { awaitsOwnRules, blockingError, commandOf, payloadOf } from './kept-rows.ts';

const mayWait = (context: SyncContext): boolean => blockingError(context) === null && context.host.isOwnSite();

/** Returns the machine version that the group runs, or that its first command would give it; null if unknown. */
function runningVersion({ group }: SyncContext): number | null {
  const { machine, peers, raft } = group.control.replica().member.components;
  if (machine.version !== null || raft.leader === null) return machine.version;
  // A replica that lags may only lack the entries that have set the version.
  const isLagging = (peers.reportOf(raft.leader)?.applied ?? 0) > raft.appliedIndex;
  return isLagging ? null : peers.leadersVersionLimit || null;
}

/** Returns which rules a command would get now. `unknown` while the replica is loading. */
export function rulesInForce(context: SyncContext): 'earlier' | 'own' | 'unknown' {
  const running = runningVersion(context);
  if (running === null) return 'unknown';
  return running < context.group.control.machine.version ? 'earlier' : 'own';
}

/** Returns VERSION_NOT_IN_FORCE if a command could wait, and has no equivalent in the group's earlier rules. */
export function conversionError(context: SyncContext, command: unknown): RaftError | null {
  const { machine } = context.group.control.replica().member.components;
  const { definition } = machine;
  const running = runningVersion(context);
  if (running === null || running >= definition.version || !mayWait(context)) return null;
  const payload = payloadOf(context, command);
  const converted = payload && machine.commands.convert(payload, running);
  return converted instanceof RaftError ? converted : null;
}

/** Tries a command under this page's rules, after the pending and the waiting changes. */
export function previewUpgraded(
  context: SyncContext,
  list: KeptList,
  command: unknown,
): ReturnType<CommandPreview['apply']> {
  const preview = context.host.startPreview('upgraded');
  for (const row of list.ofKind('waiting')) {
    const waiting = context.users.isOwn(row) && awaitsOwnRules(context, row) ? commandOf(context, row) : null;
    if (waiting !== null) preview.apply(waiting.command);
  }
  return preview.apply(command);
}

/**
 * Whether only the group's earlier rules are to blame for a refusal.
 * @param wasBehind whether those rules were in force at the refusal. The upgrade may have happened since.
 */
export function needsUpgrade(
  context: SyncContext,
  list: KeptList,
  command: unknown,
  { code }: RaftError,
  wasBehind = false,
): boolean {
  if ((code !== 'REJECTED' && code !== 'VERSION_NOT_IN_FORCE') || !mayWait(context)) return false;
  const isBehind = rulesInForce(context) === 'earlier';
  if (!isBehind && !wasBehind) return false;
  const upgraded = previewUpgraded(context, list, command);
  if (code === 'VERSION_NOT_IN_FORCE') return !(upgraded instanceof RaftError);
  // If the earlier rules accept it by now too, it has lost a conflict, and must not be sent days later.
  return upgraded === 'applied' && (!isBehind || context.host.preview(command) !== 'applied');
}
