/** A React hook that subscribes a component to part of the player's state. */
import { useSyncExternalStore } from 'react';
import type { Frame, Player } from './player.ts';

/**
 * Selects part of the player's frame. The component re-renders only when that part changes, not on every frame.
 * @param part the selector; must return an identical value while nothing in it has changed
 */
export function useFrame<Part>(player: Player, part: (frame: Frame) => Part): Part {
  return useSyncExternalStore(player.subscribe, () => part(player.frame));
}
