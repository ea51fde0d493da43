/** Serves the lab when there is no network. With one, the newest files are served, and kept. */
const files = 'lab';

const keep = async (request, response) => {
  // The query of a member's frame differs on every load, and would add an entry each time.
  const key = request.mode === 'navigate' ? request.url.replace(/\?.*/, '') : request;
  if (response.ok) await (await caches.open(files)).put(key, response.clone());
  return response;
};

// A browser prompts for HTTP authentication only on its own request, so a redirect repeats these without this worker.
const challenged = new Set();

const challenge = (address) => {
  challenged.add(address);
  return Response.redirect(address, 307);
};

addEventListener('install', () => self.skipWaiting());
addEventListener('activate', (event) => event.waitUntil(self.clients.claim()));
addEventListener('message', (event) => event.waitUntil(caches.open(files).then((cache) => cache.addAll(event.data))));
addEventListener('fetch', (event) => {
  const { request } = event;
  if (request.method !== 'GET' || new URL(request.url).origin !== location.origin) return;
  const [address] = request.url.split('#');
  const isNavigation = request.mode === 'navigate';
  if (isNavigation && challenged.delete(address)) return;
  event.respondWith(
    fetch(request)
      .then((response) => (isNavigation && response.status === 401 ? challenge(address) : keep(request, response)))
      .catch(async () => (await caches.match(request, { ignoreSearch: true })) ?? Response.error()),
  );
});
