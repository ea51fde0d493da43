/**
 * Displays a value as a tree of `<details>` elements. Only open nodes have children, one page at a time. Updates reuse
 * the elements, so nodes stay open and keep the keyboard focus while the state changes.
 */
import { element, parent, setChildren, setText } from './elements.ts';
import { type Parts, partsOf, textOf } from './value-text.ts';

const pageLength = 50;

export class StateTree {
  readonly element: HTMLElement = element('li');
  readonly #text = element('bdi');
  readonly #line: HTMLElement;
  #branch: Branch | null = null;
  #value: unknown = this;
  readonly #startsOpen: boolean;

  constructor(label: string, startsOpen = false) {
    this.#line = parent('span', '', [element('bdi', label, 'key'), ': ', this.#text]);
    this.#startsOpen = startsOpen;
    this.element.append(this.#line);
  }

  show(value: unknown): void {
    // The state of a byte machine is not frozen, and may have changed in place.
    if (Object.is(value, this.#value) && Object.isFrozen(value)) return;
    this.#value = value;
    setText(this.#text, textOf(value, 60));
    const parts = partsOf(value);
    if (parts === null || parts.count === 0) {
      this.#branch = null;
      setChildren(this.element, [this.#line]);
    } else {
      this.#branch ??= new Branch(this.#line, this.#startsOpen);
      setChildren(this.element, [this.#branch.element]);
      this.#branch.show(parts);
    }
  }
}

class Branch {
  readonly element: HTMLDetailsElement;
  readonly #list = element('ul');
  readonly #range = element('span');
  readonly #pager: HTMLElement;
  #children = new Map<string, StateTree>();
  #parts: Parts = { count: 0, slice: () => [] };
  #page = 0;

  constructor(line: HTMLElement, isOpen: boolean) {
    const button = (text: string, to: () => number): HTMLElement => {
      const made = element('button', text);
      made.addEventListener('click', () => {
        this.#page = to();
        this.#draw();
      });
      return made;
    };
    this.#pager = parent('div', 'pager', [
      button('First', () => 0),
      button('Previous', () => this.#page - 1),
      button('Next', () => this.#page + 1),
      button('Last', () => Infinity),
      this.#range,
    ]);
    this.element = parent('details', '', [parent('summary', '', [line]), this.#pager, this.#list]);
    this.element.open = isOpen;
    this.element.addEventListener('toggle', () => this.#draw());
  }

  show(parts: Parts): void {
    this.#parts = parts;
    this.#draw();
  }

  #draw(): void {
    const { count } = this.#parts;
    this.#page = Math.max(0, Math.min(this.#page, Math.ceil(count / pageLength) - 1));
    const from = this.#page * pageLength;
    const children = new Map<string, StateTree>();
    for (const [label, value] of this.element.open ? this.#parts.slice(from, from + pageLength) : []) {
      // Long keys may have the same label.
      const key = children.has(label) ? `${label} ${children.size}` : label;
      const child = this.#children.get(key) ?? new StateTree(label);
      children.set(key, child);
      child.show(value);
    }
    this.#children = children;
    setChildren(
      this.#list,
      [...children.values()].map((child) => child.element),
    );
    this.#pager.hidden = count <= pageLength;
    setText(this.#range, `${from + 1} to ${Math.min(count, from + pageLength)} of ${count}`);
  }
}
