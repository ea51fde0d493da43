/** What benchmarks need besides Node and Chromium. Each function returns what this machine lacks, or null. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hasPostgres } from '../scripts/shared/postgres.ts';
import { edgeTools } from '../test/server/edge/runtime.ts';

/** Where Debian's packages install the sources of Go libraries. */
export const goPath = '/usr/share/gocode';
const goLibraries = ['github.com/hashicorp/raft', 'go.etcd.io/etcd/raft'];

export function missingGo(): string | null {
  const hasGo = spawnSync('go', ['version']).status === 0;
  if (hasGo && goLibraries.every((library) => existsSync(join(goPath, 'src', library)))) return null;
  const packages = 'golang-go golang-github-hashicorp-raft-dev golang-etcd-server-dev';
  return `It needs Go, hashicorp/raft and etcd's raft (apt-get install ${packages}).`;
}

export function missingPostgres(): string | null {
  return hasPostgres ? null : 'It needs PostgreSQL (apt-get install postgresql).';
}

export function missingRegistry(): string | null {
  const args = ['view', 'yjs', 'version', '--fetch-retries=0'];
  const { status, stderr, error } = spawnSync('npm', args, { encoding: 'utf8', timeout: 60_000 });
  if (status === 0) return null;
  return `It installs packages, but npm cannot reach its registry: ${error?.message ?? stderr.trim().split('\n')[0]}`;
}

/** Installs workerd, unless an earlier run has. */
export function missingWorkerd(): string | null {
  try {
    edgeTools();
    return null;
  } catch (error) {
    // Only a registry that is out of reach excuses a failed installation.
    const missing = missingRegistry();
    if (missing === null) throw error;
    return missing;
  }
}

export function missingForFirstLoad(): string | null {
  if (process.platform !== 'linux') return 'It needs Linux, where 127.0.0.2 is a loopback address.';
  if (spawnSync('openssl', ['version']).status !== 0) return 'It needs OpenSSL (apt-get install openssl).';
  return missingRegistry() ?? missingWorkerd();
}
