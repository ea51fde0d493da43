/** The optional controls of the visualizer. A lesson or a task offers only those that it uses. */
import { type Context, createContext } from 'react';

const controls = [
  /** The button that plays and pauses, and the clock. */
  'pause',
  /** Stepping, speed, seeking, undo and zoom. */
  'timeline',
  /** "Write" on a member. */
  'write',
  /** "Crash" and "Restart". */
  'crash',
  /** "Isolate" and "Reconnect". */
  'isolate',
  'time-out',
  /** The "Partition" menu. */
  'partition',
  /** The panel of a link. */
  'links',
  /** "Break a rule", and the replay with the rule intact. */
  'rules',
  /** Everything else, which no lesson or task needs. */
  'rest',
] as const;

export type Control = (typeof controls)[number];

export const allControls: ReadonlySet<Control> = new Set(controls);

export const ControlsContext: Context<ReadonlySet<Control>> = createContext(allControls);
