/** Implements `useDraftValues`: keeps a deep ref and a form's draft equal. */
import { effectScope, type Ref, ref, watch } from 'vue';
import { validator } from '../arguments.ts';
import { formInternals } from '../sync/drafts/form-internals.ts';
import type { FormDraft } from '../sync/drafts/form-types.ts';
import { copyValues, type FormValues, isSame } from '../sync/drafts/form-values.ts';
import { reactivity } from './reactivity.ts';

type Draft = FormDraft<FormValues>;
type Values = Record<string, unknown>;

/**
 * How many writes in a row are stored one by one. Each copies the whole form, and a sort or a loop writes to every row,
 * so the rest of a bulk edit is stored once: in a microtask, or before the draft is next used.
 */
const maxEagerWrites = 32;

const validateDraft = validator('the result of `formDraft`', (given) => {
  const { set, subscribe, getSnapshot } = given as Partial<Draft>;
  return [set, subscribe, getSnapshot].every((method) => typeof method === 'function');
});

/** Returns the values that differ in `after`. A deleted one is undefined. */
function changesOf(before: FormValues, after: FormValues): FormValues {
  const changed = Object.keys({ ...before, ...after }).filter((key) => !isSame(before[key], after[key]));
  return Object.fromEntries(changed.map((key) => [key, after[key]]));
}

/**
 * Each side gets only what differs from the values that both last agreed on. The draft's echo of an edit therefore
 * replaces nothing, and a handler that is halfway through a swap or a sort keeps writing to the form's own list.
 * @returns a function that disconnects them
 */
function connect(draft: Draft, values: Ref<Values | undefined>): () => void {
  let agreed = copyValues(draft.getSnapshot());
  let edited = agreed;
  let isShowing = false;
  values.value = copyValues(agreed);
  const mirrors = formInternals.get(draft)?.mirrors;
  const pausing = reactivity.signal();
  let isPaused = false;
  let writes = 0;

  function countWrite(): void {
    if (writes++ === 0) queueMicrotask(endBulkEdit);
    // A second component would edit outdated values.
    if (writes < maxEagerWrites || mirrors?.size !== 1) return;
    isPaused = true;
    pausing.trigger();
  }

  function endBulkEdit(): void {
    writes = 0;
    flush();
  }

  function flush(): void {
    if (!isPaused) return;
    isPaused = false;
    writes = 0;
    pausing.trigger();
  }

  function store(): void {
    const changes = changesOf(agreed, edited);
    agreed = edited;
    draft.set(changes);
  }

  function show(stored: FormValues): void {
    const changes = Object.entries(changesOf(agreed, copyValues(stored)));
    const shown = values.value;
    if (changes.length === 0 || shown === undefined) return;
    agreed = copyValues(stored);
    edited = agreed;
    isShowing = true;
    try {
      for (const [key, value] of changes) {
        if (value === undefined) Reflect.deleteProperty(shown, key);
        else shown[key] = value;
      }
    } finally {
      isShowing = false;
    }
    // A synchronous watcher of the application may have edited the form meanwhile.
    flush();
    store();
  }

  // Vue would give the watcher to whichever component is running its `setup` or a hook, and end it with that one.
  const scope = effectScope(true);
  // The watcher is synchronous, so that a handler can edit the form and then submit or discard it.
  scope.run(() =>
    watch(
      () => {
        pausing.track();
        return isPaused ? undefined : copyValues(values.value);
      },
      (current: FormValues | undefined) => {
        // The watcher is paused, or Vue has reported that the values are no JSON data.
        if (current === undefined) return;
        edited = current;
        if (!isShowing) store();
        countWrite();
      },
      { flush: 'sync' },
    ),
  );
  const unsubscribe = draft.subscribe(show);
  const mirror = { flush };
  mirrors?.add(mirror);
  return () => {
    flush();
    mirrors?.delete(mirror);
    scope.stop();
    unsubscribe();
  };
}

export function draftValues(source: unknown): Ref<Values | undefined> {
  function currentDraft(): Draft | undefined {
    const given = reactivity.unwrap(source);
    if (given !== undefined) validateDraft(given, 'draft');
    return given as Draft | undefined;
  }
  // In a watcher, the error would go to Vue's handler instead of the caller.
  currentDraft();
  const values = ref<Values>();
  watch(
    currentDraft,
    (draft, _, onCleanup) => {
      if (draft === undefined) values.value = undefined;
      else onCleanup(connect(draft, values));
    },
    { immediate: true, flush: 'sync' },
  );
  return values;
}
