/** Kiosk mode: applies actions to the cluster in an endless loop, for an unattended display. */
import { actionOf, type ScriptedAction } from '../lessons/lesson.ts';
import type { Player } from './player.ts';

const everyMs = 4000;

/** One after the other. What is not possible at the moment is left out. */
const actions: readonly ScriptedAction[] = [
  { kind: 'write', member: 'follower', key: 'x', value: 'hello' },
  { kind: 'write', member: 'leader', key: 'x', value: 'world' },
  { kind: 'crash', member: 'leader' },
  { kind: 'write', member: 'follower', key: 'y', value: 'still here' },
  { kind: 'start', member: 'gone' },
  { kind: 'part', side: ['leader', 'follower'] },
  { kind: 'write', member: 'leader', key: 'x', value: 'who hears me?' },
  { kind: 'heal-all' },
  { kind: 'freeze', member: 'leader' },
  { kind: 'write', member: 'follower', key: 'x', value: 'go on' },
  { kind: 'wake', member: 'frozen' },
  { kind: 'transfer', member: 'follower' },
];

/** A run that goes on for ever would fill the memory. */
const longestRunMs = 10 * 60_000;

/** @returns what ends it */
export function playAlone(player: Player): () => void {
  let next = 0;
  const timer = setInterval(() => {
    if (player.recording.end > longestRunMs) {
      void player.begin({}).then(() => player.play());
      return;
    }
    const action = actions[next++ % actions.length];
    if (action === undefined || !player.frame.isPlaying) return;
    try {
      void player.act(actionOf(action, player.frame.picture));
    } catch {
      // There is no such member now. The next action comes soon.
    }
  }, everyMs);
  return () => {
    clearInterval(timer);
  };
}
