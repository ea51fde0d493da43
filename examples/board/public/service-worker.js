// Loads the page without a network, from the files that src/offline.ts has cached. The network comes first, so a
// reload always gets the newest deployment.
self.addEventListener('fetch', (event) => {
  const { request } = event;
  if (request.destination === '') return; // an API call
  const cached = () => caches.match(request.mode === 'navigate' ? '/' : request, { ignoreVary: true });
  event.respondWith(fetch(request).catch(async () => (await cached()) ?? Response.error()));
});
