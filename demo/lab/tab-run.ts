/**
 * Saves the run or trace that this tab shows, and restores it after a reload. What a student has done in a lesson or
 * task is saved apart, so that Back still finds the run from before. A frame or a wall display always starts afresh.
 */
import { readAction, readSetup } from '../../toolkit/simulation/cluster-actions.ts';
import type { ClusterRun } from '../../toolkit/simulation/simulated-cluster.ts';
import { checkTraceSize } from '../../toolkit/trace/formats/trace-files.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import { tabStorage } from '../shared/page-storage.ts';
import { readAddress } from './address.ts';
import type { Frame, Player } from './player.ts';
import { showsTaughtRun } from './step-control.ts';
import { loadTrace, storeTrace, type TraceKey } from './trace-store.ts';

type Source =
  | { readonly kind: 'run'; readonly run: ClusterRun; readonly end: number }
  | { readonly kind: 'seed'; readonly seed: number }
  /** The key is null if the files could not be stored. */
  | { readonly kind: 'trace'; readonly key: TraceKey | null };

/** `within` is the lesson's step or the task to which the run belongs. */
type SavedRun = Source & Pick<Frame, 'time' | 'speed' | 'isPlaying'> & { readonly within: string | undefined };

/** Returns the lesson's step or the task that an address names. */
function taughtAt(hash: string): string | undefined {
  const address = readAddress(hash);
  return address !== null && 'step' in address ? `${address.kind} ${address.id} ${address.step}` : undefined;
}

const storageKeyOf = (within: string | undefined): string =>
  within === undefined ? 'flotilla lab run' : 'flotilla lab attempt';

const isSaving = parent === window && !document.documentElement.classList.contains('embedded');
/** A run is computed again when it is restored, so one that was left playing ends this long after its last action. */
const longestIdleMs = 30 * 60_000;

const traces = new WeakMap<Recording, { readonly files: readonly File[]; readonly key: TraceKey | null }>();

/** Returns the files of the trace that is shown; none for a simulated run. */
export const shownFiles = (player: Player): readonly File[] => traces.get(player.recording)?.files ?? [];

/**
 * Shows a trace, at its first violation or else playing. The files are stored first, so that a reload finds whatever
 * was on the screen.
 * @throws Error that says why these files are no trace
 */
export async function openTrace(player: Player, files: readonly File[]): Promise<void> {
  checkTraceSize(files);
  await watchStored(player, files, isSaving ? await storeTrace(files) : null);
  const { broken } = player.frame;
  if (broken === null) player.play();
  else {
    player.pause();
    player.seek(broken.at);
  }
}

async function watchStored(player: Player, files: readonly File[], key: TraceKey | null): Promise<void> {
  await player.watchFiles(files);
  traces.set(player.recording, { files, key });
}

/** Returns undefined for the trace of a link, which stays in the address. */
function sourceOf({ frame: { run, recorded }, recording }: Player): Source | undefined {
  if (recorded === null) return { kind: 'run', run, end: recording.end };
  if (recorded.seed !== null) return { kind: 'seed', seed: recorded.seed };
  const trace = traces.get(recording);
  return trace && { kind: 'trace', key: trace.key };
}

/** Saves what the player shows from now on. */
export function saveTabRun(player: Player): void {
  if (!isSaving) return;
  let saved: Frame | undefined;
  // The page reloads at a new fragment. Until then, the address no longer says what the player shows.
  let isLeaving = false;
  const save = (hash = location.hash): void => {
    const within = taughtAt(hash);
    const source = sourceOf(player);
    const isRestoredByAddress = within !== undefined && showsTaughtRun();
    const isOpening = within !== undefined && (isRestoredByAddress === null || player.frame.awaited !== null);
    if (isLeaving || isOpening || source === undefined) return;
    saved = player.frame;
    const { time, speed, isPlaying } = saved;
    const run = isRestoredByAddress ? null : ({ ...source, time, speed, isPlaying, within } satisfies SavedRun);
    tabStorage.setItem(storageKeyOf(within), JSON.stringify(run));
  };
  addEventListener('hashchange', ({ oldURL }) => {
    save(new URL(oldURL).hash);
    isLeaving = true;
  });
  addEventListener('pagehide', () => save());
  // A browser may discard a hidden tab without `pagehide`.
  document.addEventListener('visibilitychange', () => save());
  player.subscribe(() => {
    if (player.frame.run !== saved?.run || player.frame.recorded !== saved.recorded) save();
  });
}

/**
 * Shows what this tab has saved in the lesson's step or task of an address, or else outside both.
 * @returns false if it has saved nothing there
 * @throws Error if that cannot be opened
 */
export async function restoreTabRun(player: Player, hash = ''): Promise<boolean> {
  if (!isSaving) return false;
  const within = taughtAt(hash);
  const saved = JSON.parse(tabStorage.getItem(storageKeyOf(within)) ?? 'null') as SavedRun | null;
  if (saved === null || saved.within !== within) return false;
  if (saved.kind === 'seed') await player.watchSeed(saved.seed);
  else if (saved.kind === 'trace') await watchStored(player, await loadTrace(saved.key), saved.key);
  else {
    const actions = saved.run.actions.map(([at, action]) => [at, readAction(action)] as const);
    const end = Math.min(saved.end, (actions.at(-1)?.[0] ?? 0) + longestIdleMs);
    await player.open({ setup: readSetup(saved.run.setup), actions }, end);
  }
  player.seek(saved.time);
  player.setSpeed(saved.speed);
  if (saved.isPlaying) player.play();
  return true;
}
