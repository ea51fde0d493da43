/** The `server` option of the `cluster` fixture, and its validation. */
import { integerInRange, invalid, object, text, validator } from '../../src/arguments.ts';

/** How the `cluster` fixture starts `flotilla serve`. */
export interface ServeOptions {
  /** The directory of the application's static files. The cluster's `url` then defaults to the server's own. */
  readonly files?: string;
  /** The port, for a page whose server address is fixed. Default: a free port. */
  readonly port?: number;
  /** The data directory, which holds the key in the server's address. Default: a temporary directory. */
  readonly data?: string;
  /** Further arguments of `flotilla serve`, such as `--no-keep-vote`. */
  readonly args?: readonly string[];
}

/** How the `cluster` fixture starts the application's own server, such as one that mounts `flotilla/server`. */
export interface ServerCommand {
  /** The program and its arguments, such as `['node', 'server.js']`. It must keep its data across restarts. */
  readonly command: readonly string[];
  /** The port of `localhost` on which the server listens. */
  readonly port: number;
}

/** `true` starts `flotilla serve` with default options. `external` starts nothing, because a server is running. */
export type ServerOption = true | 'external' | ServeOptions | ServerCommand;

const isStrings = (given: unknown): given is readonly string[] =>
  Array.isArray(given) && given.every((one) => typeof one === 'string');
const aPort = integerInRange(1, 65_535);
const aPath = text(4096);

const readServe = object<ServeOptions>({
  files: aPath,
  port: aPort,
  data: aPath,
  args: validator('an array of strings', isStrings),
});
const readCommand = object<ServerCommand>(
  {
    command: validator('an array of a program and its arguments', (given) => isStrings(given) && given.length > 0),
    port: aPort,
  },
  'command',
  'port',
);

/**
 * Returns how to start the server; null if the fixture starts none.
 * @throws RaftError INVALID_ARGUMENT
 */
export function readServerOption(given: ServerOption | undefined): ServeOptions | ServerCommand | null {
  if (given === undefined || given === 'external') return null;
  if (given === true) return {};
  if (Object(given) !== given) throw invalid("server must be true, 'external' or an object with options");
  return 'command' in given ? readCommand(given, 'server') : readServe(given, 'server');
}
