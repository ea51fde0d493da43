/** Reads Wrangler's command line and configuration, the latter with the parsers that Wrangler uses. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parse as parseJsonc, type ParseError, printParseErrorCode } from 'jsonc-parser';
import { parse as parseToml } from 'smol-toml';
import { readJson } from './saved-files.ts';

/** The arguments that decide what Wrangler publishes where. */
export interface WranglerArguments {
  command?: string;
  config?: string;
  cwd?: string;
  env?: string;
  name?: string;
  readonly envFiles: string[];
}

interface Environment {
  readonly name?: string;
  readonly build?: { readonly command?: string };
}

export interface WranglerConfig extends Environment {
  readonly env?: Readonly<Record<string, Environment>>;
}

const options = {
  config: { type: 'string', short: 'c' },
  cwd: { type: 'string' },
  env: { type: 'string', short: 'e' },
  name: { type: 'string' },
  'env-file': { type: 'string' },
} as const;

export function parseWranglerArguments(words: readonly string[]): WranglerArguments {
  // Wrangler also accepts camel case, and two dashes before a letter.
  const args = words.map((word) => word.replace(/^--envFile\b/, '--env-file').replace(/^-(?=-[ce](=|$))/, ''));
  const parsed: WranglerArguments = { envFiles: [] };
  let option = '';
  for (const token of parseArgs({ args, options, strict: false, tokens: true }).tokens) {
    if (token.kind === 'option-terminator') break;
    if (token.kind === 'option') option = token.name;
    const value = token.value?.replace(/^=/, '') ?? '';
    // `--env-file` takes every word up to the next option.
    if (option === 'env-file') parsed.envFiles.push(value);
    else if (token.kind === 'positional') parsed.command ??= value;
    else if (option === 'config' || option === 'cwd' || option === 'env' || option === 'name') parsed[option] = value;
  }
  return parsed;
}

function parseWithComments(text: string): unknown {
  const errors: ParseError[] = [];
  const content: unknown = parseJsonc(text, errors, { allowTrailingComma: true, allowEmptyContent: true });
  const [first] = errors;
  if (first === undefined) return content ?? {};
  throw new Error(`${printParseErrorCode(first.error)} in line ${text.slice(0, first.offset).split('\n').length}`);
}

/**
 * Reads TOML, or JSON with comments.
 * @throws Refusal
 */
export function readConfigFile(file: string): object {
  return readJson(file, { parse: file.endsWith('.toml') ? parseToml : parseWithComments }) as object;
}

function findUpwards(folder: string, name: string): string | undefined {
  if (existsSync(join(folder, name))) return join(folder, name);
  return dirname(folder) === folder ? undefined : findUpwards(dirname(folder), name);
}

export const wranglerFiles: readonly string[] = ['wrangler.json', 'wrangler.jsonc', 'wrangler.toml'];

/**
 * Returns the configuration that Wrangler finds from a folder, which is empty if there is none.
 * @param given the value of `--config`
 * @throws Refusal
 */
export function readWranglerConfig(folder = '.', given?: string): WranglerConfig {
  const files = given ? [resolve(folder, given)] : wranglerFiles.map((name) => findUpwards(resolve(folder), name));
  const file = files.find((each) => each !== undefined && existsSync(each));
  return file === undefined ? {} : readConfigFile(file);
}

/** Returns the name of an environment's Worker. */
export function workerName({ name = '', env }: WranglerConfig, environment?: string): string {
  return environment ? (env?.[environment]?.name ?? `${name}-${environment}`) : name;
}
