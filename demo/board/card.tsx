/** One card: its text, its last editor, and the users who are working on it. A click opens it for editing. */
import { usePending, useUsers, usePresence } from 'flotilla/react';
import { type ReactElement, useLayoutEffect, useRef } from 'react';
import { here, Initial } from '../shared/online-users.tsx';
import { UntrustedValue } from '../shared/untrusted-value.tsx';
import type { Drag } from './dragging.ts';
import { type Card, columns } from './earlier-machines.ts';
import { type BoardCommand, seenIn } from './machine.ts';
import { fields, useDraft, useSync } from './sync.ts';

interface CardProps {
  readonly card: Card;
  /** Null if it is not the one that is dragged. */
  readonly drag: Drag | null;
  readonly mayWrite: boolean;
  /** Of all columns. */
  readonly cards: readonly Card[];
  /** Whether the user is working in this card's form. */
  readonly isOpen: boolean;
  readonly setOpen: (id: string | null) => void;
  /** A key was pressed at the handle. */
  readonly press: (key: string) => void;
}

/** The card whose handle has had the focus last. In another column it is another element, which gets the focus then. */
let held = '';

/** A card with unsaved text keeps its form, also after a reload. */
export function BoardCard(props: CardProps): ReactElement {
  const [, text] = useDraft(fields.card(props.card.id));
  return props.isOpen || text !== undefined ? <CardForm {...props} /> : <CardView {...props} />;
}

function CardView({ card, drag, mayWrite, setOpen, press }: CardProps): ReactElement {
  const { id, title } = card;
  const busy = usePresence(here, ({ others }) => others.find(({ value }) => value.to === id)?.value);
  const { users } = useUsers();
  const isPending = usePending<BoardCommand>().some(({ command }) => 'id' in command && command.id === id);
  const last = users.find((user) => user.id === card.by)?.name;
  return (
    <li
      data-card={id}
      className={['card', drag ? 'dragged' : '', isPending ? 'pending' : ''].join(' ')}
      style={drag ? { translate: `${drag.x}px ${drag.y}px` } : {}}
    >
      <UntrustedValue value={card}>
        {mayWrite ? (
          <button className="text" onClick={() => setOpen(id)}>
            <bdi>{title}</bdi>
          </button>
        ) : (
          <bdi className="text">{title}</bdi>
        )}
        {busy ? (
          <small className="busy">
            <Initial name={busy.name} /> <bdi className="unseen">{busy.name}</bdi> {busy.does}…
          </small>
        ) : (
          last && (
            <>
              <Initial name={last} />
              <span className="unseen">{last}</span>
            </>
          )
        )}
        {mayWrite && (
          <button
            className="handle"
            aria-label={`Move ${title}`}
            title="Drag the card, or press the arrow keys"
            autoFocus={held === id}
            onKeyDown={(event) => {
              if (!event.key.startsWith('Arrow')) return;
              event.preventDefault();
              held = id;
              press(event.key);
            }}
            onBlur={() => (held = '')}
          >
            ⠿
          </button>
        )}
      </UntrustedValue>
    </li>
  );
}

/** The selection in the last form. In another column, the form is another element, which restores it. */
let selection: { readonly id: string; readonly start: number; readonly end: number } | null = null;

function CardForm({ card, cards, isOpen, setOpen }: CardProps): ReactElement {
  const { id } = card;
  const { submit } = useSync();
  const [draft, text = card.title] = useDraft(fields.card(id));
  const field = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    const element = field.current;
    if (element === null || !isOpen) return;
    if (!element.form?.contains(document.activeElement)) {
      element.focus();
      if (selection?.id === id) element.setSelectionRange(selection.start, selection.end);
      else element.select();
    }
    return () => {
      const hasFocus = element.form?.contains(document.activeElement);
      selection = hasFocus ? { id, start: element.selectionStart, end: element.selectionEnd } : null;
    };
  }, [id, isOpen]);
  /** Leaves the form, which saves it. Only on blur does a draft refuse to overwrite a newer text. */
  const close = (): void => {
    field.current?.focus();
    field.current?.blur();
  };
  const saw = seenIn(cards, id);
  return (
    <li data-card={id} className="card open">
      <form
        data-reload-safe
        onFocus={() => setOpen(id)}
        onBlur={({ currentTarget, relatedTarget }) => {
          if (currentTarget.contains(relatedTarget)) return;
          draft.save();
          setOpen(null);
        }}
        onKeyDown={({ key, nativeEvent }) => {
          if (key !== 'Escape' || nativeEvent.isComposing) return;
          draft.discard();
          close();
        }}
      >
        <textarea
          ref={field}
          aria-label="Card text"
          value={text}
          onChange={({ target }) => draft.type(target.value)}
          onKeyDown={(event) => {
            if (event.key !== 'Enter' || event.nativeEvent.isComposing) return;
            event.preventDefault();
            close();
          }}
        />
        {/* Keep the focus in the text while a button is pressed, because losing it closes the card. */}
        <p onMouseDown={(event) => event.preventDefault()}>
          <button type="button" className="primary" onClick={close}>
            Save
          </button>
          {columns
            .filter((column) => column !== card.column)
            .map((column) => (
              <button
                key={column}
                type="button"
                onClick={() => {
                  close();
                  submit({ op: 'move', id, column, before: null, saw });
                }}
              >
                → {column}
              </button>
            ))}
          <button
            type="button"
            onClick={() => {
              draft.discard();
              close();
              submit({ op: 'remove', id, saw });
            }}
          >
            Remove
          </button>
        </p>
      </form>
    </li>
  );
}
