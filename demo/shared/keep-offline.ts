/**
 * Caches this page's files so that it opens offline. The service worker `public/offline.js` is in the parent folder,
 * because a worker's scope covers only its own folder and subfolders.
 */
export async function keepOffline(): Promise<void> {
  // Where site data is blocked, the page works only online.
  const registration = await navigator.serviceWorker.register('../offline.js').catch(() => null);
  const { active, waiting, installing } = registration ?? {};
  const worker = active ?? waiting ?? installing;
  // What the page has loaded before its worker could see it.
  const loaded = performance.getEntriesByType('resource').map(({ name }) => name);
  const files = [location.pathname, ...loaded.filter((name) => new URL(name).origin === location.origin)];
  worker?.postMessage(files);
}
