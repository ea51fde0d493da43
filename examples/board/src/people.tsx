/** Who is online, and where they point. Presence bypasses the log, and disappears with its tab. */
import { type CSSProperties, type PointerEvent, useEffect } from 'react';
import type { ColumnId } from './board.ts';
import { maxNameLength, useGroup, usePresence } from './group.ts';
import { localValue } from './local-value.ts';

const myName = localValue('name', '');
const nameOrGuest = (name: string) => name.trim() || 'Guest';

function colourOf(member: string): CSSProperties {
  const hue = member.split('').reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 360, 0);
  return { background: `oklch(0.48 0.13 ${hue})` };
}

export function People() {
  const group = useGroup();
  const name = myName.use();
  const others = usePresence(({ others }) => others.map(({ member, value }) => ({ member, name: value.name })));

  useEffect(() => group.presence.set({ name: name.trim(), cursor: null }), [group, name]);

  return (
    <div className="people">
      <ul aria-label="Online">
        {others.map(({ member, name }) => (
          <li key={member} style={colourOf(member)}>
            {nameOrGuest(name)}
          </li>
        ))}
      </ul>
      <input
        aria-label="Your name"
        placeholder="Your name"
        maxLength={maxNameLength}
        value={name}
        onChange={({ target }) => myName.set(target.value)}
      />
    </div>
  );
}

/** Returns the handlers with which a column publishes this user's cursor. */
export function useCursorTracking(column: ColumnId) {
  const update = usePresence(({ update }) => update);
  const within = (fraction: number) => Math.min(Math.max(fraction, 0), 1);
  return {
    onPointerMove({ clientX, clientY, currentTarget }: PointerEvent) {
      const { left, top, width, height } = currentTarget.getBoundingClientRect();
      update({ cursor: { column, x: within((clientX - left) / width), y: within((clientY - top) / height) } });
    },
    onPointerLeave: () => update({ cursor: null }),
  };
}

export function Cursors({ column }: { column: ColumnId }) {
  const cursors = usePresence(({ others }) =>
    others.flatMap(({ member, value: { name, cursor } }) =>
      cursor?.column === column ? { member, name, cursor } : [],
    ),
  );
  return cursors.map(({ member, name, cursor: { x, y } }) => (
    <span
      key={member}
      className="cursor"
      aria-hidden
      style={{ ...colourOf(member), left: `${100 * x}%`, top: `${100 * y}%` }}
    >
      {nameOrGuest(name)}
    </span>
  ));
}
