/**
 * Repeats the current `flotilla check` in a child process. A process that runs out of memory is aborted by V8 or killed
 * by its container, so only a second one can still print a report and set a documented exit status.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { type CheckReport, emptyReport } from '../trace/formats/check-trace.ts';

const childVariable = 'FLOTILLA_CHECK_CHILD';

export const isChild: boolean = process.send !== undefined && process.env[childVariable] !== undefined;

/** With a small limit, V8 collects garbage early instead of growing its heap. The user's own options override these. */
const heapOptions = '--max-old-space-size=512 --max-semi-space-size=4';

export function outOfMemory(cause: string): CheckReport {
  const remedy = 'Allow it more memory, or record a shorter run';
  return emptyReport(
    'unreadable',
    `The check ended early (${cause}), probably because it ran out of memory. ${remedy}.`,
  );
}

export async function checkInChild(): Promise<CheckReport> {
  const [, script = '', ...args] = process.argv;
  const env = {
    ...process.env,
    [childVariable]: '1',
    NODE_OPTIONS: `${heapOptions} ${process.env.NODE_OPTIONS ?? ''}`,
  };
  const child = fork(script, args, { env, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  // A grader's timeout must end both processes.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      child.kill();
      process.kill(process.pid, signal);
    });
  }
  const reports: CheckReport[] = [];
  child.on('message', (report: CheckReport) => reports.push(report));
  await once(child, 'close');
  return reports[0] ?? outOfMemory(child.signalCode ?? `status ${child.exitCode}`);
}
