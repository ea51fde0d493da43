/** Serves the lab when there is no network. With one, the newest files are served, and kept. */
const files = 'lab';

const keep = async (request, response) => {
  // The query of a member's frame differs on every load, and would add an entry each time.
  const key = request.mode === 'navigate' ? request.url.replace(/\?.*/, '') : request;
  if (response.ok) await (await caches.open(files)).put(key, response.clone());
  return response;
};

addEventListener('install', () => self.skipWaiting());
addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));
addEventListener('message', (event) => event.waitUntil(caches.open(files).then((cache) => cache.addAll(event.data))));
addEventListener('fetch', (event) => {
  const { request } = event;
  if (request.method !== 'GET' || new URL(request.url).origin !== location.origin) return;
  event.respondWith(
    fetch(request)
      .then((response) => keep(request, response))
      .catch(async () => (await caches.match(request, { ignoreSearch: true })) ?? Response.error()),
  );
});
