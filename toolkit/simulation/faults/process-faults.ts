/** Process faults: crashes, freezes, slowness, and duplicate processes on one store. */
import { majority } from '../../../src/core/quorum.ts';
import { crash, crashWhen, restartLater } from './crashes.ts';
import { type AnyProcess, type FaultActions, type FaultContext, shuffled, when } from './fault-context.ts';
import { cut, overtake } from './network-faults.ts';

/**
 * Tests D13: a frozen tab resumes after another tab has taken over its store and voted for a new leader. If the stale
 * tab still responded, the old leader would also have a quorum.
 */
function deceive(context: FaultContext, leader: AnyProcess, earlier: AnyProcess): void {
  const { voters = [] } = leader.raft?.configuration ?? {};
  const others = shuffled(context).filter(({ id }) => voters.includes(id) && id !== leader.id && id !== earlier.id);
  const side = new Set([leader, earlier, ...others.slice(0, majority(voters.length) - 2)]);
  cut(context, (from, to) => side.has(from) !== side.has(to));
  earlier.freeze();
  const wake = (): void => {
    earlier.thaw();
  };
  context.later(wake);
  overtake(context, leader, side, wake);
}

export const processFaults: FaultActions = {
  'crash-at-effect': (context) => {
    const process = context.pick(context.choose(2) === 0 ? 'leader' : 'any');
    if (process === null) return null;
    process.crashAfterEffects(context.choose(12));
    const wait = (): void => {
      if (process.isRunning) context.after(50, wait);
      else restartLater(context, process);
    };
    context.after(50, wait);
    return process;
  },
  'crash-in-write': (context) =>
    crashWhen(
      context,
      context.pick(context.choose(2) === 0 ? 'leader' : 'any'),
      ({ pendingWrites }) => pendingWrites > 0,
    ),
  'crash-majority': (context) => {
    const running = shuffled(context).filter(({ isRunning }) => isRunning);
    for (const process of running.slice(0, Math.floor(context.group.processes.length / 2) + 1))
      crash(context, process, 50);
    return 'group';
  },
  'crash-loop': (context) => {
    const process = context.pick();
    if (process === null) return null;
    const every = 50 + context.choose(1_000);
    for (let at = 0; at < context.fault.duration; at += every) {
      context.after(at, () => {
        process.crash({ reached: (pending) => pending, isAnnounced: true });
        process.start();
      });
    }
    return process;
  },
  leave: (context) => {
    const share = context.choose(101);
    // In half of the cases, wait until the process has committed entries that one of its followers lacks.
    const isAlways = context.choose(2) === 0;
    const isAhead = ({ id, raft }: AnyProcess): boolean =>
      context.group.processes.some((other) => other.raft?.leader === id && other.disk.lastIndex < (raft?.commit ?? 0));
    return when(
      context,
      context.pick(context.choose(3) > 0 ? 'leader' : 'any'),
      isAlways ? () => true : isAhead,
      (process) => {
        process.leave({ reached: (pending) => Math.floor((pending * share) / 100) });
        restartLater(context, process);
      },
    );
  },
  freeze: (context) => {
    const process = context.pick(context.choose(2) === 0 ? 'leader' : 'any');
    process?.freeze();
    context.later(() => process?.thaw());
    return process;
  },
  'frozen-hours': (context) => {
    const process = context.pick();
    process?.freeze();
    context.later(() => process?.thaw());
    // Only the frozen process's clock jumps by these hours; they are not simulated for the other processes.
    context.later(() => {
      const hours = 3_600_000 * (1 + context.choose(10));
      context.group.watcher.time.skips(hours);
      process?.clock.jump(hours);
    });
    return process;
  },
  'slow-cpu': (context) => {
    const process = context.pick();
    if (process === null) return null;
    process.eventCost = 1 + context.choose(8);
    context.later(() => (process.eventCost = 0));
    return process;
  },
  'blocked-loop': (context) => {
    const process = context.pick(context.choose(2) === 0 ? 'leader' : 'any');
    process?.blockNext(100 + context.choose(4_000));
    return process;
  },
  'background-timers': (context) => {
    const process = context.pick();
    if (process === null) return null;
    process.clock.clampTimers(1_000);
    context.after(context.fault.duration / 2, () => process.clock.clampTimers(60_000));
    context.later(() => process.clock.clampTimers(0));
    return process;
  },
  'duplicated-tab': (context) => {
    const process = context.pick(context.choose(3) === 0 ? 'any' : 'follower');
    process?.openElsewhere();
    const { leader } = context.group;
    if (process !== null && leader !== null && process !== leader && context.choose(4) > 0)
      deceive(context, leader, process);
    return process;
  },
};
