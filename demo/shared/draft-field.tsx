/** A field that is edited in place. The library keeps its unsaved text, and reports a conflict or a refusal. */
import type { Draft } from 'flotilla';
import { type ReactElement, useSyncExternalStore } from 'react';

interface DraftFieldProps {
  readonly label: string;
  readonly placeholder?: string;
  /** Shown while there is no draft. */
  readonly saved: string;
  readonly draft: Pick<Draft, 'getSnapshot' | 'type' | 'save' | 'discard'> & {
    readonly subscribe: (listener: () => void) => () => void;
  };
  /** A longer text is marked, and not cut. */
  readonly maxLength: number;
}

export function DraftField({ label, placeholder, saved, draft, maxLength }: DraftFieldProps): ReactElement {
  const text = useSyncExternalStore(draft.subscribe, draft.getSnapshot);
  const isTooLong = text !== undefined && text.trim().length > maxLength;
  return (
    <>
      <input
        className={text === undefined ? 'editable' : 'editable is-draft'}
        aria-label={label}
        aria-invalid={isTooLong}
        placeholder={placeholder}
        data-reload-safe
        value={text ?? saved}
        autoComplete="off"
        onChange={({ target }) => draft.type(target.value)}
        onBlur={draft.save}
        onKeyDown={({ key, currentTarget, nativeEvent }) => {
          if (nativeEvent.isComposing) return;
          if (key === 'Enter') currentTarget.blur();
          if (key === 'Escape') draft.discard();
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
