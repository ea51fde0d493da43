/** `fastStart`: the Vite plugin that lets a page paint, compile and connect while its script downloads. */
import { readFileSync } from 'node:fs';
import { callOptions, validator } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import { earlyScript } from './fast-start/early-script.ts';
import { packageChunks } from './fast-start/package-chunks.ts';
import { shell } from './fast-start/shell.ts';

/** Options of `fastStart`. */
export interface FastStartOptions {
  /**
   * The address that the page passes as `signaling` or `server`. Vite's `base` is not added. By default the page does
   * not connect early. Omit it if the page passes a `token`, or changes its session cookie before it opens a group.
   */
  readonly url?: string;
  /** The address that the page's `iceServers` function fetches. A first visit fetches it early. Needs `url`. */
  readonly iceServers?: string;
}

/** A plugin for Vite. It has a type of its own, so that it fits every version of Vite. */
export interface FastStartPlugin {
  readonly name: string;
}

const address = (example: string, pattern: RegExp) =>
  validator(`a path such as '${example}', or a URL`, (given) => typeof given === 'string' && pattern.test(given));

const validateOptions = callOptions<FastStartOptions>({
  url: address('/signaling', /^(\/|(ws|http)s?:\/\/)[^\s#]*$/),
  iceServers: address('/ice-servers', /^(\/|https?:\/\/)\S*$/),
});

const scriptFile = 'early-start.js';

/**
 * Shortens the start of a built page. Its packages get files of their own, which stay cached when you deploy a change
 * of your code. A link to a group connects to the server while they download. The build warns of a step that it omits.
 * @throws RaftError INVALID_ARGUMENT
 */
export function fastStart(options: FastStartOptions = {}): FastStartPlugin[] {
  const { url, iceServers } = validateOptions(options);
  if (url === undefined && iceServers !== undefined) {
    throw new RaftError('INVALID_ARGUMENT', 'fastStart() needs `url` to use `iceServers`');
  }
  const code = readFileSync(new URL(scriptFile, import.meta.url), 'utf8');
  return [shell(), packageChunks(), ...(url === undefined ? [] : [earlyScript(code, url, iceServers)])];
}
