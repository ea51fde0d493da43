/** The default view of a `SyncStatus`: a section for each kind of notice. `showSyncStatus` and the bindings feed it. */
import { validator } from '../../arguments.ts';
import type { SyncStatus } from '../types.ts';
import { element, KeyedViews, setAttribute, withChildren } from './elements.ts';
import { noticeKey, NoticeView } from './notice-view.ts';

/**
 * These sections exist while they are empty, because screen readers ignore a live region that arrives with its text.
 */
const knownKinds = ['status', 'error', 'unstored', 'update', 'size', 'clock', 'waiting', 'lost', 'refused', 'result'];

const validateElement = /* @__PURE__ */ validator('a DOM element', (given) => (given as Node).nodeType === 1);

const viewsByElement = /* @__PURE__ */ new WeakMap<Element, StatusView>();

class SectionView {
  readonly #kind: string;
  readonly #root: Element;
  readonly #notices = new KeyedViews(noticeKey, (notice) => new NoticeView(notice));

  constructor(kind: string) {
    const hasLiveRole = kind === 'status' || kind === 'error';
    this.#kind = kind;
    this.#root = element('section', {
      'data-kind': kind,
      'data-reload-safe': '',
      'aria-live': hasLiveRole ? undefined : 'polite',
      tabindex: '-1',
    });
  }

  render({ notices, labels }: SyncStatus): Element {
    const own = notices.filter(({ kind }) => kind === this.#kind);
    const children = this.#notices.map(own, (view, notice) => view.render(notice, labels));
    setAttribute(this.#root, 'aria-label', labels[this.#kind]);
    return withChildren(this.#root, children);
  }
}

/** Owns an element's content until `remove` is called, or another view takes the element. */
export class StatusView {
  readonly root: Element;
  readonly #removal = new AbortController();
  readonly removed: AbortSignal = this.#removal.signal;
  readonly #sections = new KeyedViews(String, (kind: string) => new SectionView(kind));

  /** @throws RaftError INVALID_ARGUMENT unless `target` is an element */
  constructor(target: unknown) {
    this.root = validateElement(target, 'element') as Element;
    viewsByElement.get(this.root)?.remove();
    viewsByElement.set(this.root, this);
    this.root.replaceChildren();
  }

  render(status: SyncStatus): void {
    if (this.removed.aborted) return;
    const { root } = this;
    const focused = this.#focusedSection();
    const kinds = new Set([...knownKinds, ...status.notices.map(({ kind }) => kind)]);
    const sections = this.#sections.map([...kinds], (view) => view.render(status));
    withChildren(root, sections);
    root.classList.toggle('flotilla-sync', true);
    setAttribute(root, 'data-state', status.state);
    if (focused === undefined || this.#focusedSection() !== undefined) return;
    // The focused button is gone. The focus stays nearby, but on no other button, which a repeated key would press.
    const nearest = [focused, ...sections].find((section) => section.isConnected && section.hasChildNodes());
    (nearest as HTMLElement | undefined)?.focus({ preventScroll: true });
  }

  #focusedSection(): Element | undefined {
    const { activeElement = null } = this.root.getRootNode() as Partial<Document>;
    return [...this.root.children].find((section) => section.contains(activeElement));
  }

  remove(): void {
    if (this.removed.aborted) return;
    this.#removal.abort();
    this.root.replaceChildren();
    this.root.classList.remove('flotilla-sync');
    this.root.removeAttribute('data-state');
  }
}
