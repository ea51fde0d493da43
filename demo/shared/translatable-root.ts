/**
 * Keeps React working in a page that the browser translates.
 *
 * React holds on to the text nodes that it created. Chrome replaces them with `<font>` elements, and Firefox rewrites
 * them and merges neighbours. React would then update nodes that nobody sees, and throw when it removes one.
 *
 * React changes an element's content through five members of `Node`. Any other change of text counts as a translation,
 * and the element's original content is remembered. It is put back just before React changes that element, and the
 * translator then translates the element again. All other elements stay translated.
 */
import { createRoot, type Root } from 'react-dom/client';

/** The children that each translated element had before. */
const originalChildren = new WeakMap<Node, readonly Node[]>();
/** The element that each of those children belongs in. */
const originalParents = new WeakMap<Node, Node>();
const originalTexts = new WeakMap<Node, string>();

let observer: MutationObserver | null = null;
/** The `<font>` that a translator has just inserted, and whose text it is about to remove. */
let newestFont: Node | null = null;

const isFont = (node: Node): boolean => node.nodeName === 'FONT';
const isText = (node: Node): node is Text => node instanceof Text;

/** Returns the children that `parent` had before the recorded changes. */
function childrenBefore(parent: Node, records: readonly MutationRecord[]): readonly Node[] {
  let children: Node[] = [...parent.childNodes];
  for (const { addedNodes, removedNodes, previousSibling } of records.toReversed()) {
    const added = new Set<Node>(addedNodes);
    children = children.filter((child) => !added.has(child));
    const place = previousSibling === null ? 0 : children.indexOf(previousSibling) + 1;
    children.splice(place, 0, ...removedNodes);
  }
  return children;
}

function rememberOriginals(records: readonly MutationRecord[]): void {
  const translated = new Set<Node>();
  const changes = new Map<Node, MutationRecord[]>();
  for (const record of records) {
    const { type, target, oldValue, removedNodes } = record;
    if (type === 'characterData') {
      if (!originalTexts.has(target)) originalTexts.set(target, oldValue ?? '');
      if (target.parentNode !== null) translated.add(target.parentNode);
      continue;
    }
    if ([...removedNodes].some(isText)) translated.add(target);
    const ofTarget = changes.get(target) ?? [];
    ofTarget.push(record);
    changes.set(target, ofTarget);
  }
  for (const parent of translated) {
    if (originalChildren.has(parent)) continue;
    const children = childrenBefore(parent, changes.get(parent) ?? []);
    originalChildren.set(parent, children);
    for (const child of children) originalParents.set(child, parent);
  }
}

function restore(parent: Node): void {
  const children = originalChildren.get(parent);
  if (children === undefined) return;
  originalChildren.delete(parent);
  const own = new Set(children);
  for (const child of Array.from(parent.childNodes)) {
    if (!own.has(child) && (isText(child) || isFont(child))) child.remove();
  }
  // A node that is in its place is not moved: it would lose the focus, and a frame would reload.
  let next = parent.firstChild;
  for (const child of children) {
    if (child === next) next = next.nextSibling;
    else if (next !== null) next.before(child);
    else if (parent instanceof Element) parent.append(child);
    if (isText(child)) child.data = originalTexts.get(child) ?? child.data;
    originalTexts.delete(child);
  }
}

function restoreAround(text: Node): void {
  const parent = originalParents.get(text);
  if (parent !== undefined && originalChildren.get(parent)?.includes(text)) restore(parent);
}

/** Runs a change by the page itself, which must not be remembered as a translation. */
function asOwnChange<Result>(change: () => Result): Result {
  rememberOriginals(observer?.takeRecords() ?? []);
  try {
    return change();
  } finally {
    observer?.takeRecords();
  }
}

/** Recognizes a translator that runs as a script of the page, and so calls the same methods as React. */
function isTranslating(parent: Node, child: Node): boolean {
  if (isFont(child)) {
    newestFont = child;
    queueMicrotask(() => (newestFont = null));
  }
  if (isFont(child) || isFont(parent)) return true;
  if (newestFont === null || !isText(child)) return false;
  return child.previousSibling === newestFont || child.nextSibling === newestFont;
}

function guardMethod(name: 'appendChild' | 'insertBefore' | 'removeChild'): void {
  const native: (this: Node, child: Node, before: Node | null) => Node = Reflect.get(Node.prototype, name);
  function guarded(this: Node, child: Node, before: Node | null): Node {
    if (isTranslating(this, child)) return native.call(this, child, before);
    return asOwnChange(() => {
      restore(this);
      return native.call(this, child, before);
    });
  }
  Object.defineProperty(Node.prototype, name, { value: guarded });
}

function guardSetter(name: 'nodeValue' | 'textContent'): void {
  const native: TypedPropertyDescriptor<string | null> | undefined = Object.getOwnPropertyDescriptor(
    Node.prototype,
    name,
  );
  function set(this: Node, value: string | null): void {
    asOwnChange(() => {
      if (isText(this)) restoreAround(this);
      else originalChildren.delete(this);
      native?.set?.call(this, value);
    });
  }
  Object.defineProperty(Node.prototype, name, { set });
}

function watchTranslators(): MutationObserver {
  for (const name of ['appendChild', 'insertBefore', 'removeChild'] as const) guardMethod(name);
  for (const name of ['nodeValue', 'textContent'] as const) guardSetter(name);
  const watching = new MutationObserver(rememberOriginals);
  watching.observe(document, { subtree: true, childList: true, characterDataOldValue: true });
  return watching;
}

/** Creates a React root whose texts keep updating while the browser translates the page. */
export function createTranslatableRoot(container: Element): Root {
  observer ??= watchTranslators();
  return createRoot(container);
}
