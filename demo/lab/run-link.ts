/** Keeps a link to a run in the address bar for only as long as the page shows that run. */
import { readAddress } from './address.ts';
import type { Player } from './player.ts';

/**
 * Calls `changed` once, when an action is added to the run or another run replaces it. Playing and seeking change
 * nothing. Returns a function that cancels the call.
 */
export function onceRunChanges(player: Player, changed: () => void): () => void {
  const { recording } = player;
  const actions = player.frame.run.actions.length;
  const stop = player.subscribe(() => {
    if (player.recording === recording && player.frame.run.actions.length === actions) return;
    stop();
    changed();
  });
  return stop;
}

function isRunLink(hash: string): boolean {
  const kind = readAddress(hash)?.kind;
  return kind === 'run' || kind === 'seed' || kind === 'trace';
}

/** When the run changes, takes its link out of the address. A lesson or task that is named there now comes back. */
export function expireRunLink(player: Player): void {
  const fallback = isRunLink(location.hash) ? '' : location.hash;
  onceRunChanges(player, () => {
    if (isRunLink(location.hash)) history.replaceState(null, '', location.pathname + location.search + fallback);
  });
}
