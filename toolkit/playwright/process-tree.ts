/** Signals a child process with its descendants, because a launcher such as `npm start` runs a program as its child. */
import { type ChildProcess, spawnSync } from 'node:child_process';

/** The `detached` option of a process that `signalTree` will get. Windows has neither process groups nor signals. */
export const hasProcessGroups: boolean = process.platform !== 'win32';

/** Sends a signal to the child's process group. On Windows, every signal kills. */
export function signalTree(child: ChildProcess, signal: NodeJS.Signals): void {
  const { pid } = child;
  if (pid === undefined) return;
  if (!hasProcessGroups) {
    // Windows soon gives the id of an ended process to another one.
    const isRunning = child.exitCode === null && child.signalCode === null;
    if (isRunning) spawnSync('taskkill', ['/pid', String(pid), '/T', '/F'], { windowsHide: true });
    return;
  }
  try {
    process.kill(-pid, signal);
  } catch {
    // All processes of the group have ended.
  }
}
