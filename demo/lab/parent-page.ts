/**
 * Messaging between the lab in an iframe and its parent page. Messages are exchanged only with pages of the same site.
 */
export type News =
  /** A lesson or task was stepped beyond its end, or before its beginning. */
  | { readonly over: 'next' | 'back' }
  /** A task is done: its id. */
  | { readonly done: string };

/** With `?steered`, the page around this one hears the keys of a clicker in here as well, and passes them on. */
export const isControlled: boolean = new URLSearchParams(location.search).has('steered');

export function notify(news: News): void {
  if (parent === window) return;
  const message = 'done' in news ? { flotilla: 'done', task: news.done } : { flotilla: 'over', direction: news.over };
  parent.postMessage(message, location.origin);
}

/**
 * Listens for keys that the parent page forwards, as `{ flotilla: 'press', key: 'PageDown' }`.
 * @returns a function that stops listening
 */
export function onPress(press: (key: string) => void): () => void {
  const hear = ({ source, origin, data }: MessageEvent<{ flotilla?: unknown; key?: unknown } | null>): void => {
    if (source === window || source !== parent || origin !== location.origin) return;
    if (data?.flotilla === 'press' && typeof data.key === 'string') press(data.key);
  };
  addEventListener('message', hear);
  return () => {
    removeEventListener('message', hear);
  };
}
