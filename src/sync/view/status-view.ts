/** The default view of a `SyncStatus`: a section for each kind of notice. `showSyncStatus` and the bindings feed it. */
import { validator } from '../../arguments.ts';
import { shortListLength } from '../notice-cache.ts';
import type { SyncNotice, SyncStatus } from '../types.ts';
import { button, element, KeyedViews, setAttribute, withChildren, withText } from './elements.ts';
import { noticeKey, NoticeView } from './notice-view.ts';

/** The sections that the stylesheet keeps on the screen. They share one element, so that none can cover another. */
const pinnedKinds = ['status', 'error', 'size', 'refused', 'draft'];

/**
 * These sections exist while they are empty, because screen readers ignore a live region that arrives with its text.
 */
const knownKinds = [...pinnedKinds, 'unstored', 'address', 'update', 'clock', 'waiting', 'lost', 'result', 'people'];

/**
 * These notices take their section along. Whoever has opened a link must see that it was not used, before she writes as
 * somebody else. A change of members waits or fails like any other.
 */
const isUrgent = ({ id }: SyncNotice): boolean => id.startsWith('unused-link') || id.startsWith('member-change');

const showMoreStep = 20;

const validateElement = /* @__PURE__ */ validator('a DOM element', (given) => (given as Node).nodeType === 1);

const viewsByElement = /* @__PURE__ */ new WeakMap<Element, StatusView>();

/** The notices of one kind. A list that has a summary starts with it, and is cut off until the user asks for more. */
class SectionView {
  readonly #kind: string;
  readonly #root: Element;
  readonly #notices = new KeyedViews(noticeKey, (notice) => new NoticeView(notice));
  readonly #more: Element;
  #limit = shortListLength;

  constructor(kind: string, renderAgain: () => void) {
    const hasLiveRole = kind === 'status' || kind === 'error';
    this.#kind = kind;
    this.#more = button(() => {
      this.#limit += showMoreStep;
      renderAgain();
    });
    this.#root = element('section', {
      'data-kind': kind,
      'data-reload-safe': '',
      'aria-live': hasLiveRole ? undefined : 'polite',
      tabindex: '-1',
    });
  }

  render({ notices, labels }: SyncStatus): Element {
    const own = notices.filter(({ kind }) => kind === this.#kind);
    const summary = notices.find(({ list }) => list?.kind === this.#kind);
    if (summary === undefined) this.#limit = shortListLength;
    const shown = summary === undefined ? own : [summary, ...own.slice(0, this.#limit)];
    const more = summary?.list !== undefined && own.length > this.#limit && withText(this.#more, summary.list.showMore);
    const children = this.#notices.map(shown, (view, notice) => view.render(notice, labels));
    setAttribute(this.#root, 'aria-label', labels[this.#kind]);
    return withChildren(this.#root, [...children, more]);
  }
}

/** Owns an element's content until `remove` is called, or another view takes the element. */
export class StatusView {
  readonly root: Element;
  readonly #removal = new AbortController();
  readonly removed: AbortSignal = this.#removal.signal;
  readonly #sections = new KeyedViews(String, (kind: string) => new SectionView(kind, () => this.#renderAgain()));
  readonly #pinned: Element;
  readonly #others: Element;
  #status: SyncStatus | undefined;

  /** @throws RaftError INVALID_ARGUMENT unless `target` is an element */
  constructor(target: unknown) {
    this.root = validateElement(target, 'element') as Element;
    this.#pinned = element('div', { 'data-part': 'pinned' });
    this.#others = element('div', { 'data-part': 'others' });
    viewsByElement.get(this.root)?.remove();
    viewsByElement.set(this.root, this);
    this.root.replaceChildren();
  }

  render(status: SyncStatus): void {
    if (this.removed.aborted) return;
    this.#status = status;
    const { root } = this;
    const focused = this.#focusedSection();
    const kinds = new Set([...knownKinds, ...status.notices.map(({ kind, list }) => list?.kind ?? kind)]);
    const sections = this.#sections.map([...kinds], (view) => view.render(status));
    const pinned = new Set([...pinnedKinds, ...status.notices.filter(isUrgent).map(({ kind }) => kind)]);
    const isPinned = (section: Element): boolean => pinned.has(section.getAttribute('data-kind') ?? '');
    const others = sections.filter((section) => !isPinned(section));
    withChildren(root, [withChildren(this.#pinned, sections.filter(isPinned)), withChildren(this.#others, others)]);
    root.classList.toggle('flotilla-sync', true);
    setAttribute(root, 'data-state', status.state);
    if (focused === undefined || this.#focusedSection() !== undefined) return;
    // The focused button is gone. The focus stays nearby, but on no other button, which a repeated key would press.
    const nearest = [focused, ...sections].find((section) => section.isConnected && section.hasChildNodes());
    (nearest as HTMLElement | undefined)?.focus({ preventScroll: true });
  }

  #renderAgain(): void {
    if (this.#status !== undefined) this.render(this.#status);
  }

  #focusedSection(): Element | undefined {
    const { activeElement = null } = this.root.getRootNode() as Partial<Document>;
    return [...this.#pinned.children, ...this.#others.children].find((section) => section.contains(activeElement));
  }

  remove(): void {
    if (this.removed.aborted) return;
    this.#removal.abort();
    this.root.replaceChildren();
    this.root.classList.remove('flotilla-sync');
    this.root.removeAttribute('data-state');
  }
}
