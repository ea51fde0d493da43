// The service worker that `offline()` of flotilla/vite adds to a build.
//
// Opens the page from the cache when the network fails, hangs or answers with an error. The network comes first, so a
// reload gets the newest deployment. The cache has one page, and that is replaced only after all its files are there.
const root = new URL('.', location.href).pathname;
const assetsFolder = 'assets/'; // `offline()` puts Vite's `build.assetsDir` here
const assetsPath = root + assetsFolder;
const excludedPaths = []; // `offline()` puts its option `exclude` here, each path with a final slash
// Applications under different paths share their origin's caches.
const cacheName = root === '/' ? 'application' : `application ${root}`;
const filesHeader = 'x-cached-files';

// A download is given up after `silenceMs` without progress, or after `totalMs`.
const whileUserWaits = { silenceMs: 3000, totalMs: 10_000 };
const inBackground = { silenceMs: 15_000, totalMs: 240_000 };

// While a route is slow, the worker probes the host. The first probe runs within `silenceMs`, so it delays no start.
const firstProbeMs = 500;
const probeIntervalMs = 2000;

self.addEventListener('install', (event) => {
  self.skipWaiting();
  event.waitUntil(update());
});
self.addEventListener('message', (event) => event.waitUntil(update()));
self.addEventListener('fetch', (event) => {
  const { request } = event;
  if (request.method !== 'GET' || isExcluded(new URL(request.url))) return;
  if (request.mode === 'navigate') event.respondWith(openPage(request));
  else if (request.url.startsWith(location.origin + assetsPath)) event.respondWith(openAsset(request));
});

const isExcluded = ({ pathname }) => excludedPaths.some((path) => `${pathname}/`.startsWith(path));
const cached = (request) => caches.match(request, { cacheName, ignoreVary: true }).catch(() => undefined);
const isHtml = (response) => response.headers.get('content-type')?.startsWith('text/html');

/** Reports a broken deployment or a full disk. `fetch` has other errors when the network is down, which is normal. */
function warn(error) {
  if (!['TypeError', 'AbortError'].includes(error.name)) console.warn('The newest build is not cached:', error);
}

let background;

function update() {
  background?.abort();
  background = startDownload(inBackground);
  return loadPage(new Request(root), background).catch(warn);
}

async function openPage(request) {
  if (!(await cached(root))) return fetch(request);
  background?.abort(); // if it hangs, the browser holds back other requests for the same files
  return loadPage(request, startDownload(whileUserWaits)).catch(() => cached(root));
}

/** The name of an asset contains its hash, so a cached one is never out of date. */
async function openAsset(request) {
  // Many hosts answer with the page if a file is missing.
  const isMissing = (response) => isHtml(response) && !request.url.endsWith('.html');
  const stored = await cached(request);
  if (stored && !isMissing(stored)) return rangeOf(stored, request);
  const response = await fetch(request);
  return isMissing(response) ? new Response(null, { status: 404 }) : response;
}

/** Returns the bytes that a request asks for, which Safari needs to play media. Several ranges get the whole file. */
async function rangeOf(file, request) {
  const [, first, last] = /^bytes=(\d*)-(\d*)$/i.exec(request.headers.get('range') ?? '') ?? [];
  if (!first && !last) return file;
  const condition = request.headers.get('if-range');
  if (condition && !['etag', 'last-modified'].some((name) => file.headers.get(name) === condition)) return file;

  const bytes = await file.blob();
  const start = first ? Number(first) : Math.max(0, bytes.size - Number(last));
  const end = first && last ? Math.min(Number(last) + 1, bytes.size) : bytes.size;
  if (start >= end) return new Response(null, { status: 416, headers: { 'content-range': `bytes */${bytes.size}` } });
  const headers = new Headers(file.headers);
  headers.delete('content-encoding'); // the cache holds decoded bytes
  headers.set('content-length', String(end - start));
  headers.set('content-range', `bytes ${start}-${end - 1}/${bytes.size}`);
  return new Response(bytes.slice(start, end), { status: 206, headers });
}

/**
 * Extends the download of a route for as long as the host delivers the application's own page. The network then works,
 * and the route may be a slow sign-in or export. Returns a function that ends the probes.
 */
function probeHost(request, download) {
  const controller = new AbortController();
  const { signal } = controller;
  async function probe() {
    if (signal.aborted) return;
    if (await isHostAnswering(signal)) download.extend(probeIntervalMs);
    setTimeout(probe, probeIntervalMs);
  }
  const { pathname, search } = new URL(request.url);
  if (pathname + search !== root) setTimeout(probe, firstProbeMs);
  return () => controller.abort();
}

async function isHostAnswering(signal) {
  try {
    const response = await fetch(root, { signal, cache: 'no-store', redirect: 'manual' });
    await response.arrayBuffer();
    return response.status < 404 && !signal.aborted;
  } catch {
    return false;
  }
}

/** Fetches a page, and caches it with its build. Rejects if the page or one of its files does not arrive. */
async function loadPage(request, download) {
  const init = { signal: download.signal, cache: 'no-store' };
  const endProbes = probeHost(request, download);
  try {
    let response = await fetch(request, init);
    // A route can fail where the static file does not, as at the end of the Worker's daily quota.
    if (response.status >= 404) response = await fetch(root, init);
    if (response.status >= 404) throw new Error(`the page has the status ${response.status}`);
    if (!response.ok || !isHtml(response)) return response; // a redirect, a sign-in or a file

    const html = await response.text();
    endProbes();
    download.progress();
    const stored = await cached(root);
    const isCached = stored?.headers.has(filesHeader) && (await stored.text()) === html;
    if (!isCached) {
      // The files that the page names need not wait for the manifest. A failure counts only if the file is needed.
      const named = new Map(namedFiles(html).map((path) => [path, loadFile(path, download)]));
      void Promise.allSettled(named.values());
      const { paths, isApplication } = await filesOf([...named.keys()], init);
      download.progress();
      const files = await Promise.all(paths.map((path) => named.get(path) ?? loadFile(path, download)));
      // A full disk must not keep the user on an old build.
      if (isApplication) await store(new Response(html, response), new Map(files)).catch(warn);
    }
    return new Response(html, response);
  } catch (error) {
    download.abort();
    throw error;
  } finally {
    endProbes();
    download.finish();
  }
}

function namedFiles(html) {
  const quoted = [...html.matchAll(/"(\/[^"]+\.(?:js|css))"/g)].map(([, path]) => path);
  return [...new Set(quoted)].filter((path) => path.startsWith(assetsPath));
}

/** Lists the files that a page needs. A page that the manifest does not describe is not the one to cache. */
async function filesOf(named, init) {
  const response = await fetch(`${root}build-manifest.json`, init);
  if (response.status > 404) throw new Error(`the manifest has the status ${response.status}`);
  const chunks = response.ok && !isHtml(response) ? await response.json() : {};
  if (!named.includes(root + chunks['index.html']?.file)) return { paths: named, isApplication: false };
  const files = Object.values(chunks).flatMap(({ file, css = [], assets = [] }) => [file, ...css, ...assets]);
  // The page may also name files from `public`. Those have no hash, so they must not be cached.
  return { paths: [...new Set(files)].map((file) => root + file), isApplication: true };
}

async function loadFile(path, { signal, progress }) {
  const response = await openAsset(new Request(path, { signal, cache: 'no-cache' }));
  if (!response.ok) throw new Error(`${path} has the status ${response.status}`);
  const reader = response.body.getReader();
  const parts = [];
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    parts.push(part.value);
    progress();
  }
  return [path, new Response(new Blob(parts), response)];
}

/** Stores the files, and then the page. Keeps the previous build too, because a tab may just be loading it. */
function store(page, files) {
  return navigator.locks.request(cacheName, async () => {
    const cache = await caches.open(cacheName);
    const urls = [...files.keys()].map((path) => new URL(path, location.origin).href).join(' ');
    const previous = (await cached(root))?.headers.get(filesHeader);
    if (previous && previous !== urls) {
      const kept = `${location.origin}${root} ${previous} ${urls}`.split(' ');
      for (const request of await cache.keys()) if (!kept.includes(request.url)) await cache.delete(request);
    }
    for (const [path, file] of files) {
      // The user waits for this, and most files outlast a deployment.
      const stored = await cached(path);
      if (!stored || isHtml(stored)) await cache.put(path, file);
    }
    page.headers.set(filesHeader, urls);
    await cache.put(root, page);
  });
}

function startDownload({ silenceMs, totalMs }) {
  const controller = new AbortController();
  const abort = () => controller.abort();
  let deadline;
  let timer;
  const finish = () => clearTimeout(timer);
  function progress() {
    clearTimeout(timer);
    timer = setTimeout(abort, Math.min(silenceMs, deadline - Date.now()));
  }
  /** Starts both limits again, after a pause. */
  function extend(pauseMs) {
    deadline = Date.now() + pauseMs + totalMs;
    clearTimeout(timer);
    timer = setTimeout(abort, pauseMs + silenceMs);
  }
  extend(0);
  return { signal: controller.signal, progress, extend, abort, finish };
}
