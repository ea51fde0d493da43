/** Scrolls to the end of a lesson's panel, where the explanation of an answer and the next button are. */

/** Scrolls the panel, its column and the window. `scrollIntoView` would also move an embedding page. */
function revealEnd(panel: HTMLElement): void {
  const explanation = panel.querySelector('.because');
  // An explanation that is higher than the room for it is read from its start.
  const roomAbove = (top: number): number => (explanation?.getBoundingClientRect().top ?? Infinity) - top;
  const distance = (hidden: number, top: number): number => Math.ceil(Math.min(Math.max(hidden, 0), roomAbove(top)));
  const bottom = (): number => panel.getBoundingClientRect().bottom;

  panel.scrollBy(0, distance(panel.scrollHeight, panel.getBoundingClientRect().top));
  const column = panel.parentElement;
  if (column !== null) {
    const box = column.getBoundingClientRect();
    column.scrollBy(0, distance(bottom() - box.bottom, box.top));
  }
  scrollBy(0, distance(bottom() - innerHeight, 0));
}

/**
 * Keeps the panel's end in view while the layout settles, as when logs appear or a translation lengthens the text.
 * It stops when the student takes over, or when the returned function is called.
 */
export function keepEndInView(panel: HTMLElement): () => void {
  const observer = new ResizeObserver(() => {
    revealEnd(panel);
  });
  for (const element of [document.body, panel, ...panel.children]) observer.observe(element);
  const listening = new AbortController();
  const stop = (): void => {
    observer.disconnect();
    listening.abort();
  };
  for (const type of ['pointerdown', 'wheel', 'keydown']) {
    addEventListener(type, stop, { capture: true, passive: true, signal: listening.signal });
  }
  return stop;
}
