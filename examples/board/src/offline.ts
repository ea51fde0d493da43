/** Caches the files of the current build, which public/service-worker.js serves while the browser is offline. */
export async function prepareOfflineStart(): Promise<void> {
  await navigator.serviceWorker.register('/service-worker.js');
  const response = await fetch('/build-manifest.json');
  const chunks: Record<string, { file: string; css?: string[] }> = await response.json();
  const files = Object.values(chunks).flatMap(({ file, css = [] }) => [file, ...css]);
  const paths = new Set(['/', '/icon.svg', ...files.map((file) => `/${file}`)]);

  const cache = await caches.open('application');
  await cache.addAll(paths);
  for (const request of await cache.keys()) {
    if (!paths.has(new URL(request.url).pathname)) await cache.delete(request);
  }
}
