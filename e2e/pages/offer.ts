/** Defines the globals of the library-only test pages, through which tests call the library as an application does. */
import type * as flotilla from '../../src/index.ts';
import type { ListMachine } from '../machine.ts';
import { lenient } from '../../test/released/lenient.ts';

export type Flotilla = typeof flotilla;

/** The options with which a test page opens groups. */
export type Options = flotilla.OpenOptions<readonly string[], string | Uint8Array, number>;

/** Options that are passed to a test page as JSON in its query string. */
export interface PageOptions
  extends flotilla.TabOptions, Pick<Options, 'autopilot' | 'earlyCommit' | 'guest' | 'timing'> {
  /** The version of the machine to run. Default: 1. */
  readonly version?: 1 | 2;
  /** Whether the page's groups stay open to pages of the previous release. */
  readonly isShared?: boolean;
}

/**
 * Formats an error as "code outcome" inside the page, because an error loses its `code` when it leaves the page. Not
 * needed with `member.evaluate`.
 */
export type Refusal = (error: unknown) => string;

/**
 * Sets the globals `flotilla`, `options` and `refusal`. The query string supplies the options and the machine version.
 */
export function offer(library: Flotilla, one: ListMachine, two: ListMachine = one): void {
  // Further parameters may follow the options.
  const query = decodeURIComponent(location.search.slice(1)).replace(/&[^}]*$/, '');
  const { version, isShared, ...given } = JSON.parse(query) as PageOptions;
  // Promotes new members to voters quickly, because most tests wait for that.
  const options: Options = {
    machine: version === 2 ? two : one,
    iceServers: [],
    autopilot: { stableMs: 100 },
    ...given,
  };
  const refusal: Refusal = (error) =>
    error instanceof library.RaftError ? `${error.code} ${error.outcome}` : String(error);
  Object.assign(globalThis, { flotilla: library, options, refusal });
  if (isShared !== true) return;
  lenient(one);
  const defineMachine = (...rules: Parameters<Flotilla['defineMachine']>) => lenient(library.defineMachine(...rules));
  Object.assign(globalThis, { flotilla: { ...library, defineMachine } });
}
