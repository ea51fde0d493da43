/** The default of `confirmLink` in a page: a modal dialog. `browser-host.ts` downloads it for the first question. */
import type { LinkQuestion } from '../group/personal-links.ts';

/** The look of the dialogs in `sync-status.css`, which a page need not have. Each selector weighs one class. */
const styles = `
.flotilla-link-dialog, .flotilla-link-dialog * { all: revert; box-sizing: border-box }
.flotilla-link-dialog {
  width: 32em; max-width: calc(100% - 1.5em); padding: 1.5em;
  border: 1px solid #8885; border-radius: calc(var(--flotilla-radius, 0.625em) * 1.5);
  box-shadow: 0 1em 3em #0005; overscroll-behavior: contain;
  font: medium/1.45 system-ui, sans-serif; text-align: start; overflow-wrap: anywhere;
}
.flotilla-link-dialog::backdrop { background: #0a0c128c }
.flotilla-link-dialog :where(h2) { margin: 0; outline: 0; font-size: 1.25em; font-weight: 600; line-height: 1.3 }
.flotilla-link-dialog :where(p) { margin: 0.75em 0 0 }
.flotilla-link-dialog :where(div) { display: flex; flex-direction: column; gap: 0.5em; margin-top: 1.5em }
.flotilla-link-dialog :where(button) {
  min-width: 6em; min-height: 44px; padding: 0.25em 0.875em;
  border: 1px solid #8889; border-radius: calc(var(--flotilla-radius, 0.625em) * 0.7);
  background: none; color: inherit; font: inherit; font-weight: 500; outline-offset: 2px; cursor: pointer;
}
.flotilla-link-dialog :where([data-tone]) { border-color: transparent; color: #fff }
.flotilla-link-dialog :where([data-tone=primary]) { background: var(--flotilla-accent, #2563eb) }
.flotilla-link-dialog :where([data-tone=danger]) { background: var(--flotilla-danger, #d92d33) }
@media (min-width: 40em) { .flotilla-link-dialog :where(div) { flex-direction: row; justify-content: end } }
`;

let sheet: CSSStyleSheet | undefined;

/** A strict Content Security Policy blocks a `<style>` element, but not a constructed stylesheet. */
function adoptStyles(): void {
  try {
    sheet ??= new CSSStyleSheet();
    sheet.replaceSync(styles);
    if (!document.adoptedStyleSheets.includes(sheet)) document.adoptedStyleSheets.push(sheet);
  } catch {
    // Without constructed stylesheets, the dialog has the browser's own look.
  }
}

function element<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[Name] {
  const created = document.createElement(name);
  created.append(...children);
  return created;
}

type Answer = (isConfirmed: boolean) => void;

function render({ kind, label, paragraphs }: LinkQuestion, answer: Answer): HTMLDialogElement {
  const title = `${label}?`;
  // With the focus here, the text is read from its start, and the Enter that has opened the link confirms nothing.
  const heading = Object.assign(element('h2', title), { tabIndex: -1, autofocus: true });
  const decline = element('button', kind === 'recover' ? 'Keep waiting' : 'Cancel');
  decline.addEventListener('click', () => answer(false));
  const accept = element('button', label);
  accept.dataset.tone = kind === 'recover' ? 'danger' : 'primary';
  accept.addEventListener('click', ({ isTrusted, detail }) => {
    // A scanner's script may click every button, and the second half of a double click may hit the next question.
    if (isTrusted && detail <= 1) answer(true);
  });
  const texts = paragraphs.map((text) => element('p', text));
  const dialog = element('dialog', heading, ...texts, element('div', decline, ' ', accept));
  Object.assign(dialog, { className: 'flotilla-link-dialog', lang: 'en', dir: 'ltr' });
  dialog.setAttribute('aria-label', title);
  dialog.addEventListener('close', () => answer(false));
  // The application's shortcuts must not act on the page behind the dialog.
  dialog.addEventListener('keydown', (event) => event.stopPropagation());
  return dialog;
}

/** Shows a dialog, also after the page has replaced its body, and returns the function that removes it. */
function show(dialog: HTMLDialogElement): () => void {
  const attach = (): void => {
    if (dialog.isConnected) return;
    // A dialog that was removed is still open, but no longer modal.
    dialog.removeAttribute('open');
    (document.querySelector('body') ?? document.documentElement).append(dialog);
    dialog.showModal();
  };
  adoptStyles();
  attach();
  const observer = new MutationObserver(attach);
  observer.observe(document, { childList: true, subtree: true });
  return () => {
    observer.disconnect();
    // Unlike the removal, this returns the focus.
    dialog.close();
    dialog.remove();
  };
}

interface OpenQuestion {
  readonly callers: Set<Answer>;
  readonly hide: () => void;
}

/** Concurrent calls with the same question, as under React's StrictMode, share one dialog. */
const openQuestions = new Map<string, OpenQuestion>();

function open(question: LinkQuestion): OpenQuestion {
  const callers = new Set<Answer>();
  const dialog = render(question, (isConfirmed) => {
    for (const answer of callers) answer(isConfirmed);
  });
  return { callers, hide: show(dialog) };
}

/** Resolves with whether the user has confirmed. An obsolete question disappears, and resolves with false. */
export function askInDialog(question: LinkQuestion): Promise<boolean> {
  const { signal, ...content } = question;
  if (signal.aborted) return Promise.resolve(false);
  const key = JSON.stringify(content);
  const shown = openQuestions.get(key) ?? open(question);
  openQuestions.set(key, shown);
  return new Promise((resolve) => {
    const answer: Answer = (isConfirmed) => {
      resolve(isConfirmed);
      if (!shown.callers.delete(answer) || shown.callers.size > 0) return;
      openQuestions.delete(key);
      shown.hide();
    };
    shown.callers.add(answer);
    signal.addEventListener('abort', () => answer(false));
  });
}
