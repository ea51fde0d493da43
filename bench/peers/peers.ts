/**
 * Compares the processor time of a command with hashicorp/raft and etcd's raft. Each driver runs the same workload in a
 * new process, and the drivers alternate, so that background load affects them equally.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { middleOf, quantile } from '../../scripts/shared/figures.ts';
import type { Measure } from '../measure.ts';
import { goPath } from '../requirements.ts';
import { step, temporaryFolder } from '../watchdog.ts';

const run = promisify(execFile);
const folder = fileURLToPath(new URL('.', import.meta.url));

/** A command line that prints microseconds per command, and what it has printed in each round. */
interface Driver {
  readonly program: string;
  readonly args: readonly string[];
  readonly samples: number[];
}

async function goDriver(name: string, outputFolder: string): Promise<Driver> {
  step(`Go to build the driver for ${name}`, 120_000);
  const program = join(outputFolder, name);
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: goPath };
  await run('go', ['build', '-o', program, `./${name}`], { cwd: folder, env });
  return { program, args: [], samples: [] };
}

function flotillaDriver(layer: string): Driver {
  return { program: process.execPath, args: [...process.execArgv, join(folder, 'flotilla.ts'), layer], samples: [] };
}

export const peers: Measure = async (report, { rounds = 9, isSmallest }) => {
  const commands = isSmallest ? 1024 : 200_000;
  const workload = [`--warm-up=${commands / 2}`, `--commands=${commands}`, '--in-flight=256', '--command-bytes=128'];
  const outputFolder = temporaryFolder();
  const hashicorp = await goDriver('hashicorp', outputFolder);
  const etcd = await goDriver('etcd', outputFolder);
  const wire = flotillaDriver('wire');
  const member = flotillaDriver('member');
  const core = flotillaDriver('core');
  for (let round = 1; round <= rounds; round++) {
    for (const { program, args, samples } of [wire, hashicorp, member, etcd, core]) {
      step(`round ${round} of ${rounds} of ${[program, ...args].join(' ')}`);
      const { stdout } = await run(program, [...args, ...workload]);
      samples.push(Number.parseFloat(stdout));
    }
  }
  for (const [name, own, peer] of [
    ['peers.wire-to-hashicorp', wire, hashicorp],
    ['peers.member-to-hashicorp', member, hashicorp],
    ['peers.core-to-etcd', core, etcd],
  ] as const) {
    report({ name, ...middleOf(own.samples), floor: quantile(peer.samples, 0.5), unit: 'µs' });
  }
};
