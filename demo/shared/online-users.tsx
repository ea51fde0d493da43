/** The list of online users, each with a name, a colour and a current activity. */
import { definePresence, formDraft, type PresenceDefinition } from 'flotilla';
import { useGroup, usePresence } from 'flotilla/react';
import { type ReactElement, useEffect } from 'react';
import { z } from 'zod/v3';
import { browserStorage } from './page-storage.ts';
import { DraftField } from './draft-field.tsx';
import { UntrustedValue } from './untrusted-value.tsx';
import { keepUserName, userName } from './user-name.ts';

const maxName = 40;

/** What each tab shows to the others. */
export interface Here {
  readonly name: string;
  /** A verb: `edits`, `types`. */
  readonly does: string | null;
  /** The id of the card, or of what else they do it with: the page shows it there. */
  readonly to: string | null;
}

/** Other members may send anything. Values that do not match the schema never reach the page. */
export const here: PresenceDefinition<Here> = definePresence({
  schema: z.object({
    name: z.string().min(1).max(maxName),
    does: z.string().max(20).nullable(),
    to: z.string().max(60).nullable(),
  }),
});

const colors = 24;

/** The initial of a user. The colour follows from the name, so that it is the same on all pages. */
export function Initial({ name }: { readonly name: string }): ReactElement {
  const number = Array.from(name).reduce((sum, letter) => (sum * 31 + (letter.codePointAt(0) ?? 0)) % colors, 0);
  // Neighbours on the colour wheel look alike, so every second one is dark.
  const [light, color] = number % 2 === 0 ? [0.82, '#10202b'] : [0.45, 'white'];
  const background = `oklch(${light} 0.11 ${(number * 360) / colors})`;
  return (
    <span className="initial" style={{ background, color }} title={name} aria-hidden="true">
      {Array.from(name)[0]?.toUpperCase()}
    </span>
  );
}

/** The id of a member begins with that of its browser. */
export const browserOf = (member: string): string | undefined => member.split('.')[0];

const untouched: { readonly name: string | null } = { name: null };

/** The name is presence and no command, so its draft is that of a form, which the page discards once it has used it. */
function OwnName({ name, rename }: { readonly name: string; readonly rename: (to: string) => void }): ReactElement {
  const form = formDraft(useGroup(), 'own name', { initial: untouched });
  const draft = {
    subscribe: form.subscribe,
    getSnapshot: () => form.getSnapshot().name ?? undefined,
    type: (text: string) => form.set({ name: text }),
    discard: form.discard,
    save() {
      const text = form.getSnapshot().name?.trim() ?? '';
      if (text.length > maxName) return;
      form.discard();
      if (text === '') return;
      keepUserName(text);
      rename(text);
    },
  };
  return <DraftField label="Your name" saved={name} maxLength={maxName} draft={draft} />;
}

export function WhoIsHere(): ReactElement {
  const { all, name, invalid, update } = usePresence(here, (presence) => ({
    all: presence.all.map(({ member, isSelf, value }) => ({ member, isSelf, value })),
    name: presence.self?.name ?? '',
    invalid: presence.invalid,
    update: presence.update,
  }));
  useEffect(() => {
    // Another tab has changed the name.
    const follow = (): void => update({ name: userName(browserStorage) });
    addEventListener('storage', follow);
    return () => removeEventListener('storage', follow);
  }, [update]);
  const own = browserOf(all.find(({ isSelf }) => isSelf)?.member ?? '');
  /** Several tabs of one browser are one user. */
  const others = new Map(all.map(({ member, value }) => [browserOf(member), value]));
  others.delete(own);
  return (
    <ul className="here" aria-label="Who is online">
      <li>
        <Initial name={name} />
        <OwnName name={name} rename={(to) => update({ name: to })} />
      </li>
      {[...others].map(([browser, value]) => (
        <li key={browser}>
          <UntrustedValue value={value}>
            <Initial name={value.name} />
            <bdi>{value.name}</bdi>
            {value.does !== null && value.to === null && <span className="quiet"> {value.does}…</span>}
          </UntrustedValue>
        </li>
      ))}
      {invalid.length > 0 && <li className="quiet">{invalid.length} more, using another version of this page</li>}
    </ul>
  );
}
