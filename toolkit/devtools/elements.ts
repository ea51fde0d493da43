/** Creates the inspector's elements. Text is never set as HTML, because commands and names come from other members. */

export function element<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  text = '',
  className = '',
): HTMLElementTagNameMap[Name] {
  const made = document.createElement(name);
  made.textContent = text;
  made.className = className;
  return made;
}

export function parent<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  className: string,
  children: readonly (Node | string)[],
): HTMLElementTagNameMap[Name] {
  const made = element(name, '', className);
  made.append(...children);
  return made;
}

/** Sets the text only if it differs, so that a selection within it survives. */
export function setText(target: HTMLElement, text: string): void {
  if (target.textContent !== text) target.textContent = text;
}

/** Replaces the children without moving those that stay in order, because an element loses the focus when it moves. */
export function setChildren(target: HTMLElement, children: readonly HTMLElement[]): void {
  const wanted = new Set<Element>(children);
  for (const child of [...target.children]) if (!wanted.has(child)) child.remove();
  let next = target.firstElementChild;
  for (const child of children) {
    if (child === next) next = child.nextElementSibling;
    else target.insertBefore(child, next);
  }
}

/** Creates a named area that scrolls, also with the keyboard. */
export function scrollArea(label: string, content: HTMLElement): HTMLElement {
  const area = parent('div', 'scroll', [content]);
  area.tabIndex = 0;
  area.setAttribute('role', 'group');
  area.setAttribute('aria-label', label);
  return area;
}
