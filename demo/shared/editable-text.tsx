/** An inline-editable text. Remote changes are shown until the user starts typing. Escape discards what was typed. */
import type { Submitted } from 'flotilla';
import { type ReactElement, useState } from 'react';

/**
 * Saves a text. After an `error`, the text stays in its field.
 * @param was the text that the user saw when they started typing
 */
export type SaveText = (text: string, was: string) => Submitted<unknown> | void;

interface EditableTextProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  /** A longer text stays in the field, and is neither cut nor saved. */
  readonly maxLength: number;
  readonly readOnly?: boolean;
  /** Called with a changed text, when users press Enter or go elsewhere. */
  readonly save: SaveText;
}

export function EditableText({ label, value, maxLength, save, ...input }: EditableTextProps): ReactElement {
  const [draft, setDraft] = useState<{ readonly text: string; readonly was: string } | null>(null);
  const text = draft?.text.trim() ?? value;
  const isTooLong = draft !== null && text.length > maxLength;
  const finish = (): void => {
    if (draft === null || isTooLong) return;
    const isRefused = text !== draft.was && text !== value && save(text, draft.was)?.error !== undefined;
    // The refusal has named the newer text, so another attempt replaces that one.
    setDraft(isRefused ? { ...draft, was: value } : null);
  };
  return (
    <>
      <input
        {...input}
        className="editable"
        aria-label={label}
        aria-invalid={isTooLong}
        // Otherwise the sync status reports a text as unsaved that `save` has put elsewhere than in a command.
        data-reload-safe={draft === null ? '' : undefined}
        value={draft?.text ?? value}
        autoComplete="off"
        onChange={({ target }) => setDraft({ text: target.value, was: draft?.was ?? value })}
        onBlur={finish}
        onKeyDown={({ key, currentTarget, nativeEvent }) => {
          if (nativeEvent.isComposing) return;
          if (key === 'Enter') currentTarget.blur();
          if (key === 'Escape') setDraft(null);
        }}
      />
      {isTooLong && (
        <small role="alert" className="error">
          Use at most {maxLength} characters.
        </small>
      )}
    </>
  );
}
