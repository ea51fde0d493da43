/** Reads back the options that a member runs with, and warns about an election timeout that cannot take effect. */
import type { EffectiveOptions } from '../group/description.ts';
import { warnOnce } from '../group/ignored-options.ts';
import { isLogOnly } from '../machine/log/log-command.ts';
import { defaultMemberOptions } from '../member/member-options.ts';
import type { Member } from '../member/member.ts';
import type { OpeningGroup } from './feature.ts';
import { memberOptions, type OpeningOptions, outboxLimits } from './opening-options.ts';

/** Takes from the running member what depends on its machine, its server or the replicated state. */
export function effectiveOptions(
  given: OpeningOptions<unknown>,
  { components: { raft, peers, newcomerServices }, disks }: Member<unknown, never, unknown>,
): EffectiveOptions {
  const { tickMs, snapshots } = { ...defaultMemberOptions, ...memberOptions(given, 'full') };
  const { options, timing } = raft;
  const outbox = outboxLimits(given.outbox);
  const newcomersSkipLog = newcomerServices.newcomers !== null;
  return {
    timing: { heartbeatIntervalMs: timing.heartbeatTicks * tickMs, electionTimeoutMs: timing.electionTicks * tickMs },
    snapshots: {
      threshold: snapshots.entries,
      intervalMs: snapshots.intervalTicks === undefined ? null : Math.round(snapshots.intervalTicks * tickMs),
      trailingEntries: options.trailingEntries,
      retain: given.snapshots?.retain ?? 2,
      newcomersSkipLog,
    },
    maxAppendBytes: options.maxMessageBytes,
    autopilot: peers.voterPolicy !== null && { ...peers.voterPolicy },
    outbox: outbox !== null && { maxCommands: outbox.maxPending, maxBytes: outbox.maxPendingBytes },
    minDurableCopies: disks.required,
    guest: given.guest === true,
    earlyCommit: given.earlyCommit !== false,
    compression: given.compression === true,
  };
}

/** A link closes after this much silence, and a voter that loses its link to the leader campaigns at once. */
const longestEffectiveTimeoutMs = 5000;

/** A server opens all of its groups with the same timing, so it warns only for the first. */
const warnedByServer = new Set<string>();

export function warnOfLongTimeout({ machine, options }: OpeningGroup, warned: Set<string>): void {
  const timeoutMs = options.timing?.electionTimeoutMs ?? 0;
  if (timeoutMs <= longestEffectiveTimeoutMs) return;
  warnOnce(
    isLogOnly(machine.version) ? warnedByServer : warned,
    `timing.electionTimeoutMs (${timeoutMs}) cannot take full effect: a silent leader is replaced when its links ` +
      `close, after about 5 to 7 s. Use at most ${longestEffectiveTimeoutMs}`,
  );
}
