/**
 * Scrolls up to the ring, because on a phone the buttons that start a run are far below it. `scrollIntoView` would also
 * move an embedding page.
 */
export function revealStage(): void {
  const top = document.querySelector('.stage')?.getBoundingClientRect().top ?? 0;
  if (top < 0) scrollBy(0, top);
}
