/** Reads the processor time and memory of other processes. Works on Linux only. */
import { readFileSync } from 'node:fs';

const msPerTick = 10;

function statOf(pid: number): readonly string[] {
  return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
}

/** Returns the processor time of a process and its descendants, running or ended, in milliseconds. */
export function treeProcessorMs(pid: number): number {
  try {
    const ticks = statOf(pid).slice(11, 15);
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean);
    const own = ticks.reduce((sum, count) => sum + Number(count) * msPerTick, 0);
    return children.reduce((sum, child) => sum + treeProcessorMs(Number(child)), own);
  } catch {
    // The process has just ended, and its time now counts for its parent.
    return 0;
  }
}

/** Returns the resident memory of a process, in megabytes. */
export function residentMegabytes(pid: number): number {
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kilobytes) / 1000;
}
