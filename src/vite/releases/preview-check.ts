/** Refuses the build of a preview that is about to replace the live site, where it would open nobody's group. */
import { branchOf, isSet, type Variables } from './build-kind.ts';
import { hasBranch } from './git.ts';
import { liveSites, type SiteConfig } from './live-site.ts';
import { Refusal } from './refusal.ts';
import { defaultTarget, recordedSites, siteRecordOf } from './site-record.ts';
import { parseWranglerArguments, readWranglerConfig, workerName, type WranglerArguments } from './wrangler-config.ts';
import { callingWranglerArguments } from './wrangler-process.ts';

const harm = 'There it would lock every user out of their groups.';

/** Says how to deploy the live site instead, and how to publish a preview. */
export function previewAdvice(env: Variables): string[] {
  const branch = env.FLOTILLA_BUILD ? undefined : branchOf(env);
  return [
    branch
      ? `If ${branch} is the live site's branch, correct the host's build variable FLOTILLA_PRODUCTION_BRANCH.`
      : 'If this build is for the live site, set FLOTILLA_BUILD=production.',
    'On Cloudflare, publish a preview with `npx wrangler preview`.',
  ];
}

/** Returns the Workers that the live site's addresses name, as in NAME.ACCOUNT.workers.dev. */
const addressedWorkers = (config: SiteConfig, env: Variables): string[] =>
  liveSites(config, env).flatMap((site) => /^([^.]+)\.[^.]+\.workers\.dev$/.exec(new URL(site).hostname)?.[1] ?? []);

function destinationOf(config: SiteConfig, env: Variables, args: WranglerArguments): 'live' | 'other' | 'unknown' {
  const selected = args.name ?? workerName(readWranglerConfig('.', args.config), args.env ?? env.CLOUDFLARE_ENV);
  // Workers Builds publishes to the Worker that is connected to the repository, whichever one is selected.
  const worker = env.WRANGLER_CI_OVERRIDE_NAME ?? selected;
  const usual = readWranglerConfig();
  const hasProduction = usual.env?.production !== undefined;
  if (hasProduction && worker === workerName(usual, 'production')) return 'live';

  const addressed = addressedWorkers(config, env);
  if (addressed.length > 0) return addressed.includes(worker) ? 'live' : 'other';
  if (worker !== selected) return 'live';
  const isTopLevelLive = !hasProduction || defaultTarget in recordedSites(siteRecordOf(config));
  return isTopLevelLive && worker === workerName(usual) ? 'live' : 'unknown';
}

/** Covers hosts that build before they publish. `main` is the value that gets copied from an example. */
function checkProductionBranch({ root }: SiteConfig, env: Variables): void {
  const isSuspect = !env.FLOTILLA_BUILD && env.FLOTILLA_PRODUCTION_BRANCH === 'main' && branchOf(env) === 'master';
  if (!isSuspect || hasBranch(root, 'main')) return;
  throw new Refusal(
    'FLOTILLA_PRODUCTION_BRANCH names main, which this checkout lacks, so master would be built as a preview.',
    `It is probably for the live site. ${harm}`,
    'Set FLOTILLA_PRODUCTION_BRANCH=master. If master really is a preview, set FLOTILLA_BUILD=preview for that branch.',
  );
}

/**
 * @param findArguments returns the arguments of the Wrangler that runs this build
 * @throws Refusal
 */
export function checkPreview(
  config: SiteConfig,
  env: Variables,
  findArguments: () => readonly string[] | null = callingWranglerArguments,
): void {
  if (!env.WRANGLER_COMMAND) checkProductionBranch(config, env);
  if (env.WRANGLER_COMMAND !== 'deploy') return;

  // In Workers Builds, a hidden command line counts as the harmful one.
  const words = findArguments() ?? (isSet(env.WORKERS_CI) || env.WRANGLER_CI_OVERRIDE_NAME ? ['deploy'] : null);
  const args = words && parseWranglerArguments(words);
  if (args !== null && args.command !== 'deploy') return;
  const destination = args === null ? 'unknown' : destinationOf(config, env, args);
  if (destination === 'live') {
    throw new Refusal(
      `This is the build of a preview, but \`wrangler deploy\` would publish it as the live site. ${harm}`,
      ...previewAdvice(env),
    );
  }
  if (destination === 'unknown') {
    config.logger.warn(`flotilla: Not checked: whether Wrangler publishes this preview as the live site. ${harm}`);
  }
}
