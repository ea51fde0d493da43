/** `developmentMode`: hot reloading of a state machine. Pages that do not import it do not download this folder. */
import { callOptions, invalid, validator } from '../../arguments.ts';
import { type MachineDefinition, validateMachine } from '../../machine/machine.ts';
import { EditableMachine } from './editable-machine.ts';
import type { AnyDefinition } from './edition.ts';

/** Options of `developmentMode`. */
export interface DevelopmentOptions {
  /**
   * Further host names on which a page is in development, such as that of a tunnel: `['ann.example.dev']`. `localhost`
   * and loopback addresses are always included. A production build ignores this option.
   */
  readonly hosts?: readonly string[] | undefined;
}

const isHostName = (host: unknown): boolean => typeof host === 'string' && /^([a-z\d._-]+|\[[a-f\d:]+])$/.test(host);

/**
 * Returns the machines in development mode by name. They are global, because a hot update runs the application's module
 * again, and a Next.js server has a copy of that module and of this one in each bundle.
 */
function editableMachines(): Map<string, EditableMachine> {
  const shared = globalThis as Record<symbol, Map<string, EditableMachine> | undefined>;
  return (shared[Symbol.for('flotilla.development')] ??= new Map<string, EditableMachine>());
}

/**
 * Enables hot reloading of a machine: `export const list = developmentMode(defineMachine({ ... }))`. After a hot
 * update or a reload, each open group replays all of its commands with the new code, and never reports DIVERGED. The
 * replay skips the commands that the new code rejects.
 *
 * In production, this function returns `machine` itself. It is active only in a page on `localhost` that is not a
 * production build, and in a process with `NODE_ENV=development`. The machine's name then ends with ` (development)`,
 * so it opens only groups that were created in development mode: any other group fails with WRONG_MACHINE.
 * @throws RaftError INVALID_ARGUMENT, also for a machine that keeps its state in a database of its own
 */
export function developmentMode<Machine extends MachineDefinition<unknown, unknown, unknown>>(
  machine: Machine,
  options: DevelopmentOptions = {},
): Machine {
  const code: AnyDefinition = validateMachine(machine, 'machine');
  const { hosts = [] } = callOptions<DevelopmentOptions>({
    hosts: validator(
      "a list of lowercase host names without a port, like ['ann.example.dev']",
      (given) => Array.isArray(given) && given.every(isHostName),
    ),
  })(options);
  if ('openStore' in code)
    throw invalid('`developmentMode` cannot replay commands into the database of a persistent machine');
  if (code.onEdit !== undefined || !isDevelopment(hosts)) return machine;
  const machines = editableMachines();
  if (machines.get(code.name)?.edit(code) !== true) machines.set(code.name, new EditableMachine(code));
  return machines.get(code.name) as unknown as Machine;
}

declare const process: { readonly env: { readonly NODE_ENV?: string } };
declare const location: { readonly origin: string } | undefined;

const loopback = /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1])$/;

/** Returns `NODE_ENV`, or null in a page without a bundler. */
function buildMode(): string | null {
  try {
    // Bundlers replace exactly this expression, even though a page has no `process`.
    return process.env.NODE_ENV ?? null;
  } catch {
    return null;
  }
}

/**
 * Returns whether development mode may run here. A process needs `NODE_ENV=development`, because production servers
 * often leave that variable unset. A page needs a local host even in a development build, because some bundlers
 * produce one by default. Anything uncertain counts as production.
 * @param hosts further host names that count as local
 */
function isDevelopment(hosts: readonly string[]): boolean {
  const mode = buildMode();
  if (typeof location === 'undefined') return mode === 'development';
  if (mode !== null && mode !== 'development') return false;
  // Unlike `location.hostname`, the origin also names the host in a worker that was started from a blob.
  const host = /^https?:/.test(location.origin) ? new URL(location.origin).hostname : '';
  if (loopback.test(host) || hosts.includes(host)) return true;
  // oxlint-disable-next-line no-console -- only a development build reaches this line
  if (mode !== null) console.warn(`flotilla: development mode is off, because "${host}" is not local or in \`hosts\``);
  return false;
}
