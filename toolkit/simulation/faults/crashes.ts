/** Helpers that crash a process, immediately or on a condition, and restart it later. */
import { type AnyProcess, type FaultContext, when } from './fault-context.ts';

/** Restarts a process at once, or after half, two or twenty election timeouts. */
export function restartLater({ group, choose, after }: FaultContext, process: AnyProcess): void {
  const electionMs = group.electionMs;
  const wait = [0, electionMs / 2, 2 * electionMs, 20 * electionMs][choose(4)] ?? 0;
  after(wait, () => process.start());
}

export function crash(context: FaultContext, process: AnyProcess, share: number): void {
  const reached = (pending: number): number => Math.floor((pending * share) / 100);
  const manner = context.choose(3);
  process.crash({ reached, isAnnounced: manner === 0, isPowerCut: manner === 1 });
  restartLater(context, process);
}

/** Crashes a process as soon as `isTime` returns true, and restarts it later. */
export function crashWhen(
  context: FaultContext,
  process: AnyProcess | null,
  isTime: (process: AnyProcess) => boolean,
): AnyProcess | null {
  return when(context, process, isTime, (victim) => {
    crash(context, victim, context.choose(101));
  });
}
