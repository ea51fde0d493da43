/** An inline-editable text. Remote changes are shown until the user starts typing. */
import { type ReactElement, useState } from 'react';

interface EditableTextProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly maxLength: number;
  readonly readOnly?: boolean;
  /** Called with another text than `value`, when users press Enter or go elsewhere. */
  readonly save: (text: string) => void;
}

export function EditableText({ label, value, save, ...input }: EditableTextProps): ReactElement {
  const [draft, setDraft] = useState<string | null>(null);
  return (
    <input
      {...input}
      className="editable"
      aria-label={label}
      value={draft ?? value}
      autoComplete="off"
      onChange={({ target }) => setDraft(target.value)}
      onBlur={() => {
        const text = draft?.trim() ?? value;
        if (text !== value) save(text);
        setDraft(null);
      }}
      onKeyDown={({ key, currentTarget }) => {
        if (key === 'Enter') currentTarget.blur();
      }}
    />
  );
}
