/** What `bindForm` and `useDraftValues` need of a draft beyond its public functions. `form-drafts.ts` provides it. */
import type { FormValues } from './form-values.ts';

interface FormInternals {
  readonly initial: FormValues;
  /**
   * Like `set`, for values that have lost a choice, or that a field has corrected. That is no input, so it stores
   * nothing for an untouched form. A new draft would count as unsaved, and displace one that is about to be restored.
   */
  readonly withdraw: (values: FormValues) => void;
  /** The forms that show the draft. `submit` lets each throw if the draft cannot have its input. */
  readonly bindings: Set<{ validate(): void }>;
  /** The copies that the application edits in place. Each public function lets them store their edits first. */
  readonly mirrors: Set<{ flush(): void }>;
}

export const formInternals: WeakMap<object, FormInternals> = /* @__PURE__ */ new WeakMap();
