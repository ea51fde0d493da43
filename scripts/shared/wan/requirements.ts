/** Checks whether this machine can run the WAN rig. Called by the rig, and by the tests that are skipped without it. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/** The programs that the rig runs, by the Debian package that contains them. */
const programs = { iproute2: 'ip', nftables: 'nft', socat: 'socat', coturn: 'turnserver', openssl: 'openssl' };

const isInstalled = (program: string): boolean => spawnSync('/bin/sh', ['-c', `command -v ${program}`]).status === 0;

/** Returns a sentence that names everything that the rig lacks on this machine, or null if it can run. */
export function missingRequirements(): string | null {
  if (process.platform !== 'linux') return 'The WAN rig needs Linux, because it uses network namespaces.';
  const missing: string[] = [];
  if (process.getuid?.() !== 0) missing.push('root');
  else if (isInstalled('unshare') && spawnSync('unshare', ['--net', '--mount', '/bin/sh', '-c', ':']).status !== 0) {
    missing.push('permission to create network namespaces (in a container: --privileged)');
  }
  if (!existsSync('/dev/net/tun')) missing.push('the device /dev/net/tun');
  const packages = Object.entries(programs).flatMap(([name, program]) => (isInstalled(program) ? [] : [name]));
  if (packages.length > 0) missing.push(`more packages (apt-get install ${packages.join(' ')})`);
  return missing.length === 0 ? null : `The WAN rig needs ${missing.join(' and ')}.`;
}
