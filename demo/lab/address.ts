/** The lab's URLs. A URL encodes a whole run, its setup and its actions, in a few hundred characters. */
import type { NodeId } from 'flotilla';
import {
  type ClusterAction,
  defaultClusterSetup,
  readAction,
  readSetup,
} from '../../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import type { Selection } from '../view/ring.tsx';
import { pack, unpack } from './packed-text.ts';
import type { Frame } from './player.ts';

/** The content of a lab URL's fragment. A run or seed may include the displayed time and the selection. */
export type Address =
  | { readonly kind: 'lesson' | 'task'; readonly id: string; readonly step: number }
  /** `at`: the moment to show, in milliseconds of the run; null to play it from its beginning. */
  | { readonly kind: 'seed'; readonly seed: number; readonly at: number | null }
  | { readonly kind: 'run'; readonly data: string; readonly at: number | null }
  | { readonly kind: 'trace'; readonly data: string };

/** @returns null if it names nothing */
export function readAddress(hash: string): Address | null {
  const fields = new URLSearchParams(hash.slice(1));
  const numberOf = (name: string): number | null => {
    const text = fields.get(name) ?? '';
    return /^\d{1,10}$/.test(text) ? Number(text) : null;
  };
  const at = numberOf('at');
  // URLs count from 1.
  const step = Math.max(0, (numberOf('step') ?? 1) - 1);
  const seed = numberOf('seed');
  if (seed !== null) return { kind: 'seed', seed, at };
  const data = fields.get('run');
  if (data !== null) return { kind: 'run', data, at };
  const trace = fields.get('trace');
  if (trace !== null) return { kind: 'trace', data: trace };
  const task = fields.get('task');
  if (task !== null) return { kind: 'task', id: task, step };
  const figure = fields.get('figure');
  const lesson = figure === null ? fields.get('lesson') : `figure-${figure}`;
  return lesson === null ? null : { kind: 'lesson', id: lesson, step };
}

/** The end of an address: what is looked at. */
function looksAt(selection: Selection): string {
  switch (selection?.kind) {
    case undefined:
      return '';
    case 'member':
    case 'message':
      return `&look=${selection.kind}.${selection.id}`;
    case 'link':
      return `&look=link.${selection.between.join('.')}`;
    case 'entry':
      return `&look=entry.${selection.index}.${selection.term}`;
  }
}

/** Returns the id of the lesson that has offered the task in an address, or null. */
export const readOfferingLesson = (hash: string): string | null => new URLSearchParams(hash.slice(1)).get('after');

export function readSelection(hash: string): Selection {
  const [kind, one = '', other = ''] = (new URLSearchParams(hash.slice(1)).get('look') ?? '').split('.');
  switch (kind) {
    case 'member':
      return { kind, id: one as NodeId };
    case 'message':
      return { kind, id: Number(one) };
    case 'link':
      return { kind, between: [one as NodeId, other as NodeId] };
    case 'entry':
      return { kind, index: Number(one), term: Number(other) };
    default:
      return null;
  }
}

/** The address of what is on the screen; null for a trace from a file. */
export async function addressOf(
  { run, recorded, time }: Pick<Frame, 'run' | 'recorded' | 'time'>,
  selection: Selection,
): Promise<string | null> {
  const rest = `&at=${Math.floor(time)}${looksAt(selection)}`;
  if (recorded === null) return `#run=${await packRun(run)}${rest}`;
  return recorded.seed === null ? null : `#seed=${recorded.seed}${rest}`;
}

const maxRunBytes = 2_000_000;

/** Only what differs from the defaults, and the time between two actions in place of the time of each. */
function shortened({ setup, actions }: ClusterRun): unknown {
  const changed = Object.entries(setup).filter(
    ([name, value]) => JSON.stringify(value) !== JSON.stringify(defaultClusterSetup[name as keyof typeof setup]),
  );
  let before = 0;
  const steps = actions.map(([at, action]) => {
    const wait = at - before;
    before = at;
    const fields: readonly (readonly [string, unknown])[] = Object.entries(action);
    return [wait, ...fields.flat()];
  });
  return [Object.fromEntries(changed), ...steps];
}

function lengthened(given: unknown): ClusterRun {
  if (!Array.isArray(given) || !given.slice(1).every(Array.isArray))
    throw new Error('the link does not contain a valid run');
  const [setup = {}, ...steps] = given as unknown as readonly [object?, ...(readonly unknown[])[]];
  let at = 0;
  const actions = steps.map(([wait, ...fields]): readonly [number, ClusterAction] => {
    if (!Number.isSafeInteger(wait) || (wait as number) < 0)
      throw new Error('the actions of a run must be in chronological order');
    at += wait as number;
    const pairs = Array.from({ length: fields.length / 2 }, (_, i) => [fields[2 * i], fields[2 * i + 1]] as const);
    return [at, readAction(Object.fromEntries(pairs as Iterable<readonly [string, unknown]>))];
  });
  return { setup: readSetup(setup), actions };
}

export const packRun = (run: ClusterRun): Promise<string> => pack(JSON.stringify(shortened(run)));

/** @throws Error for a text that does not hold a run */
export const unpackRun = async (text: string): Promise<ClusterRun> =>
  lengthened(JSON.parse(await unpack(text, maxRunBytes)));
