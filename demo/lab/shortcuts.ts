/** The keyboard shortcuts: one list drives both the key bindings and the help panel. */
import { useEffect } from 'react';
import { tinykeys } from 'tinykeys';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import { styleOf } from '../view/names.ts';
import type { Selection } from '../view/ring.tsx';
import { isControlled, onPress, notify } from './parent-page.ts';
import type { Player } from './player.ts';
import { control } from './step-control.ts';

export interface ShortcutContext {
  readonly player: Player;
  readonly selection: Selection;
  readonly select: (selection: Selection) => void;
  readonly zoom: (factor: number) => void;
  readonly help: () => void;
  /** Begins to present, or ends that. */
  readonly present: () => void;
}

export interface Shortcut {
  /** As tinykeys names them. */
  readonly keys: string;
  readonly shown: string;
  readonly what: string;
  readonly run: (context: ShortcutContext) => void;
}

/** Does something to the selected member. */
const onMember =
  (act: (player: Player, member: MemberPicture) => void) =>
  ({ player, selection }: ShortcutContext): void => {
    const member = selection?.kind === 'member' ? player.frame.picture.members.get(selection.id) : undefined;
    if (member !== undefined) act(player, member);
  };

/** A clicker sends nothing but the keys for this. */
function stepLesson(direction: 'next' | 'back'): void {
  const isDone = control(direction);
  // A lesson that still loads is in the address already. Nothing of it is passed over.
  const isLoading = isDone === null && /^#(lesson|figure|task)=/.test(location.hash);
  if (isDone !== true && !isLoading) notify({ over: direction });
}

let written = 0;

export const shortcuts: readonly Shortcut[] = [
  {
    keys: 'Space',
    shown: 'Space',
    what: 'Play or pause',
    run: ({ player }) => {
      if (player.frame.isPlaying) player.pause();
      else player.play();
    },
  },
  {
    keys: 'Enter',
    shown: 'Enter',
    what: 'Continue the lesson',
    run: () => document.querySelector<HTMLButtonElement>('.lesson .primary')?.click(),
  },
  { keys: 'PageDown', shown: 'Page ↓', what: 'Next step of the lesson', run: () => stepLesson('next') },
  { keys: 'PageUp', shown: 'Page ↑', what: 'Previous step of the lesson', run: () => stepLesson('back') },
  { keys: 'ArrowRight', shown: '→', what: 'Step forward', run: ({ player }) => void player.stepForward() },
  {
    keys: 'ArrowLeft',
    shown: '←',
    what: 'Step back',
    run: ({ player }) => player.stepBack(),
  },
  { keys: '$mod+z', shown: 'Ctrl Z', what: 'Undo the last action', run: ({ player }) => void player.undo() },
  { keys: '$mod+Shift+z', shown: 'Ctrl ⇧ Z', what: 'Redo', run: ({ player }) => void player.redo() },
  {
    keys: 'End',
    shown: 'End',
    what: 'Jump to the latest time',
    run: ({ player }) => player.goToEnd(),
  },
  ...Array.from({ length: 9 }, (_, i) => ({
    keys: String(i + 1),
    shown: i === 0 ? '1 to 9' : '',
    what: 'Select a member',
    run: ({ player, select }: ShortcutContext) => {
      const id = [...player.frame.picture.members.keys()][i];
      if (id !== undefined) select({ kind: 'member', id });
    },
  })),
  {
    keys: 'm',
    shown: 'M',
    what: 'Select the next message in flight',
    run: ({ player, selection, select }) => {
      player.pause();
      const flights = player.recording.flights(player.frame.time).filter(({ msg }) => styleOf(msg) !== null);
      const last = flights.findIndex(({ id }) => selection?.kind === 'message' && selection.id === id);
      const next = flights[(last + 1) % flights.length];
      if (next !== undefined) select({ kind: 'message', id: next.id });
    },
  },
  {
    keys: 'k',
    shown: 'K',
    what: 'Crash or restart the member',
    run: onMember(
      (player, { id, condition }) => void player.act({ kind: condition === 'gone' ? 'start' : 'crash', member: id }),
    ),
  },
  {
    keys: 'f',
    shown: 'F',
    what: 'Freeze or resume the member',
    run: onMember(
      (player, { id, condition }) => void player.act({ kind: condition === 'frozen' ? 'wake' : 'freeze', member: id }),
    ),
  },
  {
    keys: 'c',
    shown: 'C',
    what: 'Isolate the member',
    run: onMember((player, { id }) => void player.act({ kind: 'part', side: [id] })),
  },
  {
    keys: 't',
    shown: 'T',
    what: 'Expire its election timer',
    run: onMember((player, { id }) => void player.act({ kind: 'time-out', member: id })),
  },
  {
    keys: 'w',
    shown: 'W',
    what: 'Send it a write',
    run: onMember(
      (player, { id }) => void player.act({ kind: 'write', member: id, key: 'x', value: String(++written) }),
    ),
  },
  {
    keys: 'r',
    shown: 'R',
    what: 'Send it a read',
    run: onMember((player, { id }) => void player.act({ kind: 'read', member: id, key: 'x' })),
  },
  { keys: 'h', shown: 'H', what: 'Heal all links', run: ({ player }) => void player.act({ kind: 'heal-all' }) },
  {
    keys: '+',
    shown: '+ and −',
    what: 'Zoom the time axis in or out',
    run: ({ zoom }) => zoom(0.5),
  },
  {
    keys: '-',
    shown: '',
    what: 'Zoom out',
    run: ({ zoom }) => zoom(2),
  },
  { keys: 'p', shown: 'P', what: 'Present in full screen', run: ({ present }) => present() },
  {
    keys: 'Escape',
    shown: 'Esc',
    what: 'Clear the selection',
    run: ({ select }) => select(null),
  },
  {
    keys: 'Shift+?',
    shown: '?',
    what: 'Show this list',
    run: ({ help }) => help(),
  },
];

/** Keys that the focused control needs itself. */
function isTaken(event: KeyboardEvent): boolean {
  if (isControlled && ['PageDown', 'PageUp', 'Escape'].includes(event.key)) return true;
  if (!(event.target instanceof Element)) return false;
  if (event.key.startsWith('Page')) return event.target.closest('[role="menu"], [role="dialog"]') !== null;
  if (
    event.target.closest(
      'input, select, textarea, [role="slider"], [role="menu"], [role="dialog"], [role="radiogroup"]',
    ) !== null
  )
    return true;
  return (
    (event.key === ' ' || event.key === 'Enter') &&
    event.target.closest('button, a, summary, [role="button"], [role="radio"]') !== null
  );
}

/** Does what a key does: for a remote, and for the page around. */
export function press(keys: string, context: ShortcutContext): void {
  shortcuts.find((one) => one.keys === keys)?.run(context);
}

export function useShortcuts(context: ShortcutContext): void {
  useEffect(() =>
    tinykeys(
      window,
      Object.fromEntries(
        shortcuts.map(({ keys, run }) => [
          keys,
          (event: KeyboardEvent) => {
            event.preventDefault();
            // The slider would move as well.
            event.stopPropagation();
            run(context);
          },
        ]),
      ),
      { capture: true, ignore: isTaken },
    ),
  );
  useEffect(() =>
    onPress((key) => {
      press(key, context);
    }),
  );
}
