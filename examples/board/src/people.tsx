/** Who is online, and where they point. Presence bypasses the log, and disappears with its tab. */
import { type CSSProperties, useEffect } from 'react';
import type { ColumnId } from './board.ts';
import { maxNameLength, useGroup, usePresence } from './group.ts';
import { useName } from './use-name.ts';

const nameOrGuest = (name: string) => name.trim() || 'Guest';

function colourOf(member: string): CSSProperties {
  const hue = member.split('').reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 360, 0);
  return { background: `oklch(0.48 0.13 ${hue})` };
}

/** Finds the column by position, because the target of the event is the page itself during a drag. */
function cursorAt({ type, x, y }: PointerEvent) {
  const element = document.elementsFromPoint(x, y).find((candidate) => candidate.matches('[data-column]'));
  if (!element || type === 'pointerleave') return null;
  const { left, top, width, height } = element.getBoundingClientRect();
  const within = (fraction: number) => Math.min(Math.max(fraction, 0), 1);
  const column = element.getAttribute('data-column') as ColumnId;
  return { column, x: within((x - left) / width), y: within((y - top) / height) };
}

export function People() {
  const group = useGroup();
  const [name, setName] = useName();
  const shownName = name.slice(0, maxNameLength).replace(/\p{Surrogate}$/u, ''); // never half an emoji
  const others = usePresence(({ others }) => others.map(({ member, value }) => ({ member, name: value.name })));

  useEffect(() => {
    const publish = (event?: PointerEvent) =>
      group.presence.set({ name: shownName, cursor: event ? cursorAt(event) : null });
    const listening = new AbortController();
    publish();
    document.documentElement.addEventListener('pointermove', publish, { signal: listening.signal, capture: true });
    document.documentElement.addEventListener('pointerleave', publish, { signal: listening.signal });
    return () => listening.abort();
  }, [group, shownName]);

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
        data-reload-safe
        value={name}
        onChange={({ target }) => setName(target.value)}
      />
      {name !== shownName && <small role="alert">Others see only the first {maxNameLength} characters.</small>}
    </div>
  );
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
