/**
 * Keeps the Chromium of `chromium.ts` from contacting other hosts, such as the STUN server that a Worker announces.
 * Unlike arguments, a launcher also applies to tests with their own `launchOptions`, and to the projects that they run.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const folder = fileURLToPath(new URL('../../node_modules/.cache/launchers', import.meta.url));

/** The rules apply to the IP addresses in URLs too. Names in `.test` are for origins that are not secure contexts. */
const resolverRules = [
  'MAP *.test 127.0.0.1',
  'MAP * ~NOTFOUND',
  ...['localhost', '*.localhost', '127.0.0.*', '0.0.0.0', '::1'].map((host) => `EXCLUDE ${host}`),
].join(', ');

export const shellQuoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** Both disabled features send multicast. Chromium reads only the last list of features, so the script merges them. */
const scriptFor = (executable: string): string => `#!/bin/sh
disabled=WebRtcHideLocalIpsWithMdns,MediaRouter
given=
for argument; do
  case $argument in --disable-features=*) given=,\${argument#*=} ;; esac
done
exec ${shellQuoted(executable)} "$@" "--disable-features=$disabled$given" \\
  --no-proxy-server '--host-resolver-rules=${resolverRules}'
`;

/** Returns the path of a script that starts `executable`. On Windows, which has no `sh`, returns `executable`. */
export function loopbackLauncher(executable: string): string {
  if (process.platform === 'win32') return executable;
  const script = scriptFor(executable);
  const path = join(folder, `chromium-${createHash('sha256').update(script).digest('hex').slice(0, 16)}`);
  if (existsSync(path)) return path;
  // Another worker must not run a partly written file.
  const draft = `${path}.${process.pid}`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(draft, script, { mode: 0o755 });
  renameSync(draft, path);
  return path;
}
