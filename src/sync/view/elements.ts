/**
 * Creates and updates the elements of the default view. Strings only ever become text. Whatever has not changed is left
 * alone, so that the focus, a selection and ticks survive an update, and screen readers do not repeat themselves.
 */

export function element<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  attributes: Readonly<Record<string, string | undefined>> = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[Name] {
  const created = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) setAttribute(created, key, value);
  created.append(...children);
  return created;
}

export function setAttribute(target: Element, name: string, value: string | undefined): void {
  if (value === undefined) target.removeAttribute(name);
  else if (target.getAttribute(name) !== value) target.setAttribute(name, value);
}

/** The text that was last set. A browser's translator changes `textContent`. */
const texts = /* @__PURE__ */ new WeakMap<Element, string>();

export function withText(target: Element, text: string): Element {
  if (texts.get(target) !== text) target.textContent = text;
  texts.set(target, text);
  return target;
}

/** Sets the child elements, skipping `false`. Those that stay in order are not moved. */
export function withChildren(target: Element, children: readonly (Element | false)[]): Element {
  const wanted = new Set(children.filter((child) => child !== false));
  for (const child of [...target.children]) {
    if (!wanted.has(child)) child.remove();
  }
  let next = target.firstElementChild;
  for (const child of wanted) {
    if (child === next) next = child.nextElementSibling;
    else target.insertBefore(child, next);
  }
  return target;
}

export function button(pressed: () => void): HTMLButtonElement {
  const created = element('button', { type: 'button' });
  created.addEventListener('click', ({ detail }) => {
    if (detail > 1) return;
    if (detail === 1) addEventListener('click', cancelRepeatedClick, true);
    pressed();
  });
  return created;
}

/** Once a notice is gone, the rest of a double click would press whatever has moved under the pointer. */
function cancelRepeatedClick(event: MouseEvent): void {
  if (event.detail > 1) {
    event.preventDefault();
    event.stopImmediatePropagation();
  } else if (event.detail === 1) removeEventListener('click', cancelRepeatedClick, true);
}

/** Keeps one view for each item of a changing list. */
export class KeyedViews<Item, View> {
  readonly #keyOf: (item: Item) => string;
  readonly #create: (item: Item) => View;
  #views = new Map<string, View>();

  constructor(keyOf: (item: Item) => string, create: (item: Item) => View) {
    this.#keyOf = keyOf;
    this.#create = create;
  }

  /** Calls `render` with each item and its view, and forgets the other views. */
  map(items: readonly Item[], render: (view: View, item: Item) => Element): readonly Element[] {
    const earlier = this.#views;
    this.#views = new Map();
    return items.map((item) => {
      let key = this.#keyOf(item);
      // A translation can give two buttons the same label.
      while (this.#views.has(key)) key += '\n';
      const view = earlier.get(key) ?? this.#create(item);
      this.#views.set(key, view);
      return render(view, item);
    });
  }
}
