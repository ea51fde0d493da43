/** `bindForm`, which connects a draft to the native fields of a form. Its declaration needs no DOM types. */
import { validator } from '../../arguments.ts';
import { isToggle } from './field-values.ts';
import { FormBinding } from './form-binding.ts';
import { formInternals } from './form-internals.ts';
import type { FormDraft } from './form-types.ts';
import type { FormValues } from './form-values.ts';
import { type Field, isField, secrets } from './native-fields.ts';

const observed: MutationObserverInit = {
  subtree: true,
  childList: true,
  characterData: true,
  attributeFilter: ['name', 'value', 'type', 'disabled', 'form', 'multiple', 'min', 'max', 'step'],
  attributeOldValue: true,
};

const elementOf = (node: Node): Element | null => (node instanceof Element ? node : node.parentElement);

/** Whether a change of the page can concern a form. A field with the attribute `form` can be outside it. */
function concerns(form: HTMLFormElement, record: MutationRecord): boolean {
  const { target, attributeName, addedNodes, removedNodes } = record;
  if (form.contains(target) || attributeName === 'form' || elementOf(target)?.closest('[form]')) return true;
  return [...addedNodes, ...removedNodes, ...(attributeName === 'disabled' ? [target] : [])].some(
    (node) => node instanceof Element && (node.matches('form, [form]') || node.querySelector('form, [form]') !== null),
  );
}

/** Returns the element that a change has added to, and the selects that it has moved, enabled or changed. */
function touchedBy({ target, attributeName, addedNodes }: MutationRecord): Element[] {
  const around = elementOf(target)?.closest('select');
  if (around) return [around];
  const elements = [...(attributeName === 'disabled' ? [target] : addedNodes)].filter(
    (node) => node instanceof Element,
  );
  const selects = elements.flatMap((element) =>
    element.matches('select') ? element : [...element.querySelectorAll('select')],
  );
  return elements.length > 0 && target instanceof Element ? [target, ...selects] : selects;
}

/** Calls `then` after the page's own listeners of an event that is being captured, unless they cancel it. */
function unlessCancelled(event: Event, root: Node, then: () => void): void {
  const listening = new AbortController();
  const listener = (current: Event): void => {
    const isLast = event.currentTarget === root || Reflect.get(event, 'cancelBubble');
    if (current === event && !isLast) return;
    listening.abort();
    if (current === event && !event.defaultPrevented) then();
  };
  for (const target of event.composedPath()) target.addEventListener(event.type, listener, listening);
}

/**
 * Stores a form's input in a draft, and shows the draft's values in the form. It binds the fields whose `name` is a key
 * of the values, except passwords, payment fields and files. Returns a function that ends the binding.
 * @param element a `<form>`. Resetting it discards the draft.
 * @throws RaftError INVALID_ARGUMENT, also if `element` is null, or if a field cannot hold the type of value that its
 * name has in `initial`. If such a field arrives later, `draft.submit` throws.
 */
export function bindForm<Values>(draft: FormDraft<Values, never>, element: object | null): () => void {
  validator('the result of `formDraft`', (given) => typeof (given as typeof draft).set === 'function')(draft, 'draft');
  validator('a <form>', (given) => given instanceof HTMLFormElement)(element, 'element');
  const form = element as HTMLFormElement;
  const binding = new FormBinding(draft as FormDraft<FormValues, never>, form);
  binding.validate();
  const listening = new AbortController();
  const { signal } = listening;
  const roots = new WeakSet<Node>();
  /** The browser restores the values of the markup after this event. */
  let reset: Event | undefined;

  const follow = (edited?: Field, records = observer.takeRecords()): void => {
    if (signal.aborted) return;
    watch(form.getRootNode());
    for (const { attributeName, oldValue, target } of records) {
      if (attributeName === 'type' && oldValue === 'password') secrets.add(target);
    }
    if (reset !== undefined) binding.showAll(edited);
    if (reset?.eventPhase === Event.NONE) reset = undefined;
    binding.follow(new Set(records.flatMap(touchedBy)), edited);
  };
  const observer = new MutationObserver((records) => {
    if (records.some((record) => concerns(form, record))) follow(undefined, records);
  });

  const onEdit = (event: Event): void => {
    const [target] = event.composedPath();
    if (!(target instanceof Element) || !isField(target) || target.form !== form) return;
    if (reset !== undefined || binding.isEditedIn(target)) follow(target);
  };
  // A script can change the form and submit it before the observer is called.
  const onClick = (event: Event): void => {
    const [target] = event.composedPath();
    // A checkbox has already changed, and its `input` event follows.
    if (target instanceof Element && isToggle(target)) return;
    const records = observer.takeRecords();
    if (records.some((record) => concerns(form, record))) follow(undefined, records);
    // A button can submit the draft without a `submit` event.
    if (target instanceof Element && target.closest('button')?.form === form) binding.dropWithdrawn();
  };
  const onSubmit = (event: Event): void => {
    if (event.target !== form) return;
    follow();
    binding.dropWithdrawn();
  };
  const onReset = (event: Event): void => {
    if (event.target !== form) return;
    unlessCancelled(event, form.getRootNode(), () => {
      reset = event;
      draft.discard();
      // After a click, microtasks run before the browser has reset the fields.
      queueMicrotask(() => follow());
      requestAnimationFrame(() => follow());
    });
  };

  function watch(root: Node): void {
    if (roots.has(root)) return;
    roots.add(root);
    observer.observe(root, observed);
    for (const [type, listener] of Object.entries({
      input: onEdit,
      change: onEdit,
      click: onClick,
      submit: onSubmit,
    })) {
      root.addEventListener(type, listener, { signal, capture: true });
    }
  }

  // A form can be bound before it is attached, and the clone of a template has a document of its own until then.
  for (const root of [form, document]) watch(root);
  form.addEventListener('reset', onReset, { signal, capture: true });
  const unsubscribe = draft.subscribe(() => {
    if (binding.show()) queueMicrotask(() => follow());
  });
  const bindings = formInternals.get(draft)?.bindings;
  bindings?.add(binding);
  follow();
  // No observer sees the caller attach the form to a shadow root.
  queueMicrotask(() => follow());
  return () => {
    listening.abort();
    observer.disconnect();
    unsubscribe();
    bindings?.delete(binding);
  };
}
