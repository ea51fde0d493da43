/** Starts the signaling server as a process of its own, as users run it, and reads its metrics. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

export interface SignalingMetrics {
  readonly residentBytes: number;
  readonly connections: number;
  readonly bufferedBytes: number;
}

const startMs = 30_000;

export class SignalingProcess {
  readonly url: string;
  /** Why it ended; null while it runs. */
  ended: string | null = null;
  readonly #child: ChildProcess;
  readonly #metricsUrl: string;

  private constructor(child: ChildProcess, url: string, metricsUrl: string) {
    this.#child = child;
    this.url = url;
    this.#metricsUrl = metricsUrl;
    child.once('exit', (code, signal) => (this.ended = `status ${code ?? 'none'}, signal ${signal ?? 'none'}`));
  }

  /**
   * @param args for the command `flotilla-signaling`
   * @throws Error with its output when it does not start
   */
  static async start(args: readonly string[]): Promise<SignalingProcess> {
    const script = ['signaling-server/cli.ts', '--port', '0', '--metrics-port', '0', ...args];
    // The log may have this address later than that of the server.
    const metrics = /metrics are at (\S+)\n/;
    // On one core, a measurement does not depend on the number of cores.
    const isPinned = spawnSync('taskset', ['-c', '0', 'true']).status === 0;
    const command = [...(isPinned ? ['taskset', '-c', '0'] : []), process.execPath, ...script];
    const [program = '', ...rest] = command;
    const child = spawn(program, rest, { stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    const listening = new Promise<string>((resolve, reject) => {
      const read = (data: Buffer): void => {
        if (output.length < 100_000) output += data.toString();
        if (/listens on (\S+)\n/.test(output) && metrics.test(output)) resolve(output);
      };
      child.stdout.on('data', read);
      child.stderr.on('data', read);
      child.once('exit', () => reject(new Error(`the signaling server did not start:\n${output}`)));
      setTimeout(() => reject(new Error(`the signaling server did not start in time:\n${output}`)), startMs).unref();
    });
    const text = await listening;
    const [, url = ''] = /listens on (\S+)\n/.exec(text) ?? [];
    const [, metricsUrl = ''] = metrics.exec(text) ?? [];
    return new SignalingProcess(child, url, metricsUrl);
  }

  async metrics(): Promise<SignalingMetrics> {
    const text = await (await fetch(this.#metricsUrl)).text();
    const read = (name: string): number => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1] ?? Number.NaN);
    return {
      residentBytes: read('process_resident_memory_bytes'),
      connections: read('flotilla_signaling_connections'),
      bufferedBytes: read('flotilla_signaling_buffered_bytes'),
    };
  }

  async stop(): Promise<void> {
    if (this.ended !== null) return;
    const exited = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGKILL');
    await exited;
  }
}

/** The metrics, once the memory no longer changes. */
export async function restingMetrics(of: SignalingProcess): Promise<SignalingMetrics> {
  let before = await of.metrics();
  for (let i = 0; i < 20; i++) {
    await new Promise((resolve) => setTimeout(resolve, 500));
    const now = await of.metrics();
    if (Math.abs(now.residentBytes - before.residentBytes) < 0.005 * before.residentBytes) return now;
    before = now;
  }
  return before;
}

/**
 * Checks that the open-file limit is high enough. Node raises the soft limit by itself.
 * @throws Error that explains how to raise the limit
 */
export function checkOpenFiles(needed: number): void {
  let limits: string;
  try {
    limits = readFileSync('/proc/self/limits', 'utf8');
  } catch {
    // Not Linux: the limit is unknown here.
    return;
  }
  const [, soft = '0'] = /^Max open files\s+(\S+)/m.exec(limits) ?? [];
  if (soft === 'unlimited' || Number(soft) >= needed) return;
  throw new Error(
    `${needed} files have to be open at once, but the limit is ${soft}: run "ulimit -Hn ${needed}" as root first`,
  );
}
