/**
 * Compares the processor time of a command with hashicorp/raft and etcd's raft. Each driver runs the same workload in a
 * new process, and the drivers alternate, so that background load affects them equally.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { middleOf, progress, quantile } from '../../scripts/shared/figures.ts';
import type { Measure } from '../measure.ts';

const workload = ['--warm-up=100000', '--commands=200000', '--in-flight=256', '--command-bytes=128'];

const folder = fileURLToPath(new URL('.', import.meta.url));
/** Where Debian's packages install the sources of Go libraries. */
const goPath = '/usr/share/gocode';
const libraries = ['github.com/hashicorp/raft', 'go.etcd.io/etcd/raft'];

function requireGo(): void {
  const hasGo = spawnSync('go', ['version']).status === 0;
  if (hasGo && libraries.every((library) => existsSync(join(goPath, 'src', library)))) return;
  console.error(`This benchmark needs Go, hashicorp/raft and etcd's raft. On Debian 12, install them with:

  sudo apt-get install golang-go golang-github-hashicorp-raft-dev golang-etcd-server-dev`);
  process.exit(1);
}

/** A command line that prints microseconds per command, and what it has printed in each round. */
interface Driver {
  readonly program: string;
  readonly args: readonly string[];
  readonly samples: number[];
}

function goDriver(name: string, outputFolder: string): Driver {
  const program = join(outputFolder, name);
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: goPath };
  execFileSync('go', ['build', '-o', program, `./${name}`], { cwd: folder, env });
  return { program, args: [], samples: [] };
}

function flotillaDriver(layer: string): Driver {
  return { program: process.execPath, args: [...process.execArgv, join(folder, 'flotilla.ts'), layer], samples: [] };
}

export const peers: Measure = (report, rounds = 9) => {
  requireGo();
  const outputFolder = mkdtempSync(join(tmpdir(), 'flotilla-peers-'));
  try {
    const hashicorp = goDriver('hashicorp', outputFolder);
    const etcd = goDriver('etcd', outputFolder);
    const wire = flotillaDriver('wire');
    const member = flotillaDriver('member');
    const core = flotillaDriver('core');
    for (let round = 1; round <= rounds; round++) {
      progress(`peers: round ${round} of ${rounds}`);
      for (const { program, args, samples } of [wire, hashicorp, member, etcd, core]) {
        samples.push(Number(execFileSync(program, [...args, ...workload], { encoding: 'utf8' })));
      }
    }
    for (const [name, own, peer] of [
      ['peers.wire-to-hashicorp', wire, hashicorp],
      ['peers.member-to-hashicorp', member, hashicorp],
      ['peers.core-to-etcd', core, etcd],
    ] as const) {
      report({ name, ...middleOf(own.samples), floor: quantile(peer.samples, 0.5), unit: 'µs' });
    }
  } finally {
    rmSync(outputFolder, { recursive: true });
  }
};
