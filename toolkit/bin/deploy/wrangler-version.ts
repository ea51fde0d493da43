/** Chooses the Wrangler for `flotilla deploy` and for this repository's own site. */
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';

/**
 * Returns the Wrangler to download. It is no dependency, because it needs a newer Node than the rest of a project.
 * @throws Refusal if this Node is too old to deploy
 */
export function chooseWrangler(isDryRun: boolean): string {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major > 22 || (major === 22 && minor >= 19)) return 'wrangler@4';
  const problem = `Deploying needs Node 22.19 or newer for Cloudflare's Wrangler, and this is Node ${process.version}.`;
  if (!isDryRun) throw new Refusal(problem, 'Install it from https://nodejs.org, and deploy again.');
  writeLines(process.stderr, problem, 'This dry run uses an older Wrangler.');
  return 'wrangler@4.86';
}
