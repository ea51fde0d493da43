/** Runs the signaling server CLI as a child process, which is killed when the test finishes. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { onTestFinished } from 'vitest';
import { compileCommand } from '../compiled-command.ts';

const cli = await compileCommand('signaling-server/cli.ts');

export class Command {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<number | null>;
  output = '';
  #more: () => void = () => undefined;

  constructor(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
    this.child = spawn(process.execPath, [cli, ...args], { env: { ...process.env, ...environment } });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.on('data', (data: Buffer) => {
        this.output += data.toString();
        this.#more();
      });
    }
    this.ended = new Promise((resolve) => this.child.once('close', resolve));
    onTestFinished(async () => {
      this.kill('SIGKILL');
      await this.ended;
    });
  }

  /** Waits until the output matches `pattern`, and returns the match. Supports only one caller at a time. */
  async until(pattern: RegExp): Promise<string> {
    for (;;) {
      const [found] = pattern.exec(this.output) ?? [];
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => (this.#more = resolve));
    }
  }

  /** The URL of the server. Resolves once the server is listening. */
  get url(): Promise<string> {
    return this.until(/(?<=listens on )wss?:\/\/[\d.:]+/);
  }

  kill(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }
}
