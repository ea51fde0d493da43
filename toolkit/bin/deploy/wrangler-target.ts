/** Where `wrangler deploy` publishes: which Worker its arguments select, and which URL it reports. */
import { posix } from 'node:path';
import { parseArgs } from 'node:util';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';
import { isSiteUrl } from '../../../src/vite/releases/settings.ts';
import { defaultTarget } from '../../../src/vite/releases/site-record.ts';

const options = {
  config: { type: 'string', short: 'c' },
  env: { type: 'string', short: 'e' },
  name: { type: 'string' },
} as const;

/** Returns the options that select the Worker, in one spelling. */
export function targetOf(args: readonly string[], variables: Variables): string {
  const {
    config,
    env = variables.CLOUDFLARE_ENV,
    name,
  } = parseArgs({ args: [...args], options, strict: false }).values;
  const words = Object.entries({ config, env, name }).flatMap(([option, given]) => {
    const value = typeof given === 'string' ? given.replace(/^=/, '').replaceAll('\\', '/') : '';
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
