/** An inline-editable text outside any group's data. Escape discards what was typed. See also `draft-field.tsx`. */
import { type ReactElement, useState } from 'react';

interface EditableTextProps {
  readonly label: string;
  readonly value: string;
  /** A longer text stays in the field, and is neither cut nor saved. */
  readonly maxLength: number;
  /** Called with a changed text, when users press Enter or go elsewhere. */
  readonly save: (text: string) => void;
}

export function EditableText({ label, value, maxLength, save }: EditableTextProps): ReactElement {
  const [draft, setDraft] = useState<string | null>(null);
  const text = draft?.trim() ?? value;
  const isTooLong = draft !== null && text.length > maxLength;
  const finish = (): void => {
    if (draft === null || isTooLong) return;
    if (text !== value) save(text);
    setDraft(null);
  };
  return (
    <>
      <input
        className="editable"
        aria-label={label}
        aria-invalid={isTooLong}
        // Otherwise the sync status reports a text as unsaved that `save` has put elsewhere than in a command.
        data-reload-safe={draft === null ? '' : undefined}
        value={draft ?? value}
        autoComplete="off"
        onChange={({ target }) => setDraft(target.value)}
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
