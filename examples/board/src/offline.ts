/** Starts public/service-worker.js, which lets the page open without a network, and has it cache the newest build. */
export async function prepareOfflineStart(): Promise<void> {
  await navigator.serviceWorker.register('/service-worker.js');
  const { active } = await navigator.serviceWorker.ready;
  // This page may have come from the cache, because the network was too slow to wait for.
  active?.postMessage('update');
}
