/** Installs the development tools of `examples/edge`. workerd is too large to be a dependency of this repository. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const at = (path: string): string => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

/** Returns the folder with the commands `workerd` and `esbuild`. All tests share one installation. */
export function edgeTools(): string {
  const { devDependencies } = JSON.parse(readFileSync(at('examples/edge/package.json'), 'utf8')) as {
    readonly devDependencies: object;
  };
  const manifest = JSON.stringify({ dependencies: devDependencies });
  const cache = at('node_modules/.cache');
  const folder = join(cache, `edge-${createHash('sha256').update(manifest).digest('hex').slice(0, 8)}`);
  if (!existsSync(folder)) {
    mkdirSync(cache, { recursive: true });
    const partial = mkdtempSync(`${folder}-`);
    try {
      writeFileSync(join(partial, 'package.json'), manifest);
      execFileSync('npm', ['install', '--silent', '--prefer-offline', '--no-audit', '--no-fund'], { cwd: partial });
      // Another test process may have been faster.
      if (!existsSync(folder)) renameSync(partial, folder);
    } finally {
      rmSync(partial, { recursive: true, force: true });
    }
  }
  return join(folder, 'node_modules/.bin');
}
