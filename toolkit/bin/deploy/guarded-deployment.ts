/** What `flotilla deploy` adds for a project with releases: it checks the live site, and records its URL. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { buildKind, isOnBuildHost, isSet, type Variables } from '../../../src/vite/releases/build-kind.ts';
import { fetchBranches } from '../../../src/vite/releases/git.ts';
import {
  checkSite,
  liveSites,
  notChecked,
  type SiteConfig,
  unknownSiteWarning,
} from '../../../src/vite/releases/live-site.ts';
import { previewAdvice } from '../../../src/vite/releases/preview-check.ts';
import { Refusal, shown } from '../../../src/vite/releases/refusal.ts';
import { recordSite, siteRecordOf } from '../../../src/vite/releases/site-record.ts';
import { siteIn, targetOf } from './wrangler-target.ts';

export class GuardedDeployment {
  /** Whether the checkout is discarded afterwards, so that nobody would commit a new file. */
  readonly isUnattended: boolean;
  readonly #config: SiteConfig;
  readonly #env: Variables;
  readonly #target: string;

  constructor(config: SiteConfig, args: readonly string[], env: Variables) {
    // The project was loaded with a logger that hides warnings.
    this.#config = { ...config, logger: { warn: (message) => writeLines(process.stdout, message) } };
    this.#env = env;
    this.#target = targetOf(args, env);
    // A job that commits its release says so with CI=false.
    const isOnOtherHost = env.FLOTILLA_BUILD === 'production' && env.CI !== 'false';
    this.isUnattended = isSet(env.CI) || isOnBuildHost(env) || isOnOtherHost;
  }

  /** @throws Refusal unless this checkout may replace the live site */
  async check(): Promise<void> {
    if (buildKind(this.#env) === 'preview') {
      throw new Refusal(
        'Nothing was deployed, because this is the build of a preview, and `flotilla deploy` replaces a live site.',
        ...previewAdvice(this.#env),
      );
    }
    // This looks like the first deployment, but the clone may only be older than that.
    if (this.#sites().length === 0) fetchBranches(this.#config.root);
    const sites = this.#sites();
    if (sites.length === 0) writeLines(process.stdout, `${notChecked}, because no deployment is recorded yet.`);
    for (const site of sites) await checkSite(this.#config, this.#env, site);
  }

  /** @param run builds and publishes with further variables, and returns the exit status */
  publish(run: (variables: Variables) => number): number {
    const variables = { FLOTILLA_BUILD: 'production', FLOTILLA_DEPLOY_TARGET: this.#target };
    const status = this.isUnattended ? run(variables) : this.#runAndRecord((more) => run({ ...variables, ...more }));
    if (status === 0 && this.#sites().length === 0) writeLines(process.stdout, unknownSiteWarning);
    return status;
  }

  #runAndRecord(run: (variables: Variables) => number): number {
    // Another tool may have asked for Wrangler's output too.
    const { WRANGLER_OUTPUT_FILE_PATH: path = '', WRANGLER_OUTPUT_FILE_DIRECTORY: folder = '' } = this.#env;
    const output = path || join(folder || tmpdir(), `wrangler-output-${crypto.randomUUID()}.json`);
    try {
      const status = run({ WRANGLER_OUTPUT_FILE_PATH: output });
      const site = status === 0 && existsSync(output) ? siteIn(readFileSync(output, 'utf8')) : undefined;
      const file = siteRecordOf(this.#config);
      if (site !== undefined && recordSite(file, this.#target, site)) {
        writeLines(process.stdout, `Commit ${shown(file)}, so that later deployments keep the releases of ${site}.`);
      }
      return status;
    } finally {
      if (!path && !folder) rmSync(output, { force: true });
    }
  }

  #sites(): string[] {
    return liveSites(this.#config, this.#env, this.#target);
  }
}
