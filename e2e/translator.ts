/** Simulates a browser that translates a page, and keeps translating whatever text appears or changes. */
import type { Page } from 'playwright/test';

export const translators = ['Chrome', 'Firefox'] as const;
type Translator = (typeof translators)[number];

/**
 * Runs in the page. A translation is the text in capitals, between « and ». Adjacent text nodes are translated as one.
 * Chrome puts `<font>` elements in their place; Firefox writes into the first one, and removes the others.
 */
function keepTranslating(translator: Translator): void {
  const newFont = (): Element => document.createElementNS('http://www.w3.org/1999/xhtml', 'font');
  const translate = (text: Text): void => {
    if (!text.isConnected || !/[a-z]/.test(text.data) || text.parentElement?.closest('script, style, textarea')) return;
    const others: Text[] = [];
    for (let next = text.nextSibling; next instanceof Text; next = next.nextSibling) others.push(next);
    const translation = `«${[text, ...others].map(({ data }) => data.toUpperCase()).join('')}»`;
    if (translator === 'Firefox') {
      text.data = translation;
      for (const other of others) other.remove();
      return;
    }
    const font = newFont();
    font.appendChild(newFont()).textContent = translation;
    text.parentNode?.insertBefore(font, text);
    for (const replaced of [text, ...others]) replaced.parentNode?.removeChild(replaced);
  };
  setInterval(() => {
    const walker = document.createTreeWalker(document, NodeFilter.SHOW_TEXT);
    const texts: Text[] = [];
    while (walker.nextNode() !== null) texts.push(walker.currentNode as Text);
    for (const text of texts) translate(text);
  }, 50);
}

/** Translates the page and its frames from the next navigation on. Returns the uncaught errors, as they occur. */
export async function translatePage(page: Page, translator: Translator): Promise<readonly string[]> {
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error)));
  await page.addInitScript(keepTranslating, translator);
  return errors;
}
