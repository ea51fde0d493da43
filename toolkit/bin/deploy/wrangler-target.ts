/** Where `wrangler deploy` publishes: which Worker its arguments select, and which URL it reports. */
import { readFileSync, statSync } from 'node:fs';
import { posix, resolve } from 'node:path';
import { decodeText } from '../../../signaling-server/operations/text-encoding.ts';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';
import { Refusal, shown } from '../../../src/vite/releases/refusal.ts';
import { isSiteUrl } from '../../../src/vite/releases/settings.ts';
import { defaultTarget } from '../../../src/vite/releases/site-record.ts';
import {
  parseWranglerArguments,
  readWranglerConfig,
  workerName,
  type WranglerArguments,
} from '../../../src/vite/releases/wrangler-config.ts';
import { withEnvFiles } from './env-files.ts';

/**
 * Returns Wrangler's environment: from `--env`, the variable `CLOUDFLARE_ENV`, or that variable in a `.env` file.
 * @throws Refusal if Wrangler would miss the variable, and publish to another Worker than the file selects
 */
export function environmentOf(
  { env, envFiles, cwd = '.' }: WranglerArguments,
  variables: Variables,
): string | undefined {
  if (env !== undefined) return env;
  const names = envFiles.length > 0 ? envFiles : ['.env', '.env.local'];
  // A Python environment is often a folder named .env.
  const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === false;
  const paths = names.map((name) => resolve(cwd, name)).filter(isFile);
  const contents = paths.map((path) => readFileSync(path));
  const selected = (decode: (bytes: Buffer) => string): string | undefined =>
    withEnvFiles(variables, contents.map(decode)).CLOUDFLARE_ENV;
  const intended = selected((bytes) => decodeText(bytes));
  // Wrangler reads every such file as UTF-8, and silently skips what it cannot parse.
  if (intended === selected((bytes) => bytes.toString())) return intended;
  throw new Refusal(
    'Nothing was deployed, because Wrangler cannot read CLOUDFLARE_ENV in UTF-16, and would publish to another Worker.',
    `Save ${paths.map(shown).join(' and ')} as UTF-8.`,
  );
}

/** Returns the options that select the Worker, in one spelling. */
export function targetOf(args: readonly string[], variables: Variables): string {
  const parsed = parseWranglerArguments(args);
  const cwd = resolve(parsed.cwd ?? '.') === process.cwd() ? undefined : parsed.cwd;
  const env = environmentOf(parsed, variables);

  // Workers Builds publishes to the Worker that is connected to the repository, whichever one is selected.
  const connected = variables.WRANGLER_CI_OVERRIDE_NAME;
  if (connected && connected === readWranglerConfig().name) {
    const selected = parsed.name ?? workerName(readWranglerConfig(cwd, parsed.config), env);
    if (selected !== connected) return defaultTarget;
  }
  const name = parsed.name && (connected ?? parsed.name);

  const words = Object.entries({ cwd, config: parsed.config, env, name }).flatMap(([option, given = '']) => {
    const value = given.replaceAll('\\', '/');
    return value === '' ? [] : [`--${option}`, posix.normalize(value)];
  });
  return words.join(' ') || defaultTarget;
}

/** Reads a URL, `example.com (custom domain)` or `example.com/*`. A schedule, a queue or `*.example.com` is no site. */
function originOf(trigger: string): string[] {
  const match = /^(https?:\/\/)?\*?([\w-]+(?:\.[\w-]+)+(?::\d+)?|localhost:\d+)(?:$|[/ ])/.exec(trigger);
  const url = match && `${match[1] ?? 'https://'}${match[2]}`;
  return url !== null && isSiteUrl(url) ? [url] : [];
}

/** Returns the site of the last deployment in Wrangler's output file, which has one JSON object on each line. */
export function siteIn(output: string): string | undefined {
  const line = output.split('\n').findLast((each) => /"type":\s*"deploy"/.test(each));
  const { targets } = JSON.parse(line ?? '{}') as { readonly targets?: readonly string[] | null };
  return targets?.flatMap(originOf)[0];
}
