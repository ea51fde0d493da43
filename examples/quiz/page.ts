export const element = (id: string): HTMLElement => document.getElementById(id)!;
export const input = (id: string): HTMLInputElement => element(id) as HTMLInputElement;

/** Sets an element's text only if it differs, so that screen readers do not repeat it. */
export function show(id: string, text: string): void {
  if (element(id).textContent !== text) element(id).textContent = text;
}

/** Sets a list's rows only if they differ, because replacing a button drops its focus and a tap in progress. */
export function showRows(id: string, rows: readonly HTMLElement[]): void {
  const list = element(id);
  if (list.innerHTML !== rows.map((row) => row.outerHTML).join('')) list.replaceChildren(...rows);
}
