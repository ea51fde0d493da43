// The service worker that `offline()` of flotilla/vite adds to a build.
//
// Opens the page from the cache when the network fails, hangs or answers with an error. The network comes first, so a
// reload gets the newest deployment. The cache has one page, and that is replaced only after all its files are there.
//
// A backend gets the browser's own request, and the browser gets the backend's own response. Options for `fetch`
// would turn a navigation into a request of this origin, in Chromium with `SameSite=Strict` cookies.
const root = new URL('.', location.href).pathname;
const assetsFolder = 'assets/'; // `offline()` puts Vite's `build.assetsDir` here
const assetsPath = root + assetsFolder;
const excludedPaths = []; // `offline()` puts its option `exclude` here, each path with a final slash
const publicFiles = new Set([]); // `offline()` puts the paths of the files in `public` here
// Applications under different paths share their origin's caches.
const cacheName = root === '/' ? 'application' : `application ${root}`;
const filesHeader = 'x-cached-files';

// A download is given up after `silenceMs` without progress, or after `totalMs`.
const whileUserWaits = { silenceMs: 3000, totalMs: 10_000, isAwaited: true };
const inBackground = { silenceMs: 15_000, totalMs: 240_000, isAwaited: false };

// While a route is slow, the worker probes the host. The first probe runs within `silenceMs`, so it delays no start.
const firstProbeMs = 500;
const probeIntervalMs = 2000;

// How long the rest of a page may take if its start is unlike the application's. After that, the browser streams it.
const recognitionMs = 100;

const isFirefox = navigator.userAgent.includes('Firefox');

// Only navigation preload keeps `Sec-Fetch-Dest`. Without static routes, it would request excluded paths twice.
const usesPreload = 'addRoutes' in (self.InstallEvent?.prototype ?? {});
const maxStaticRoutes = 250; // Chromium refuses 256

// Firefox ends a worker 30 seconds after its last event, together with the responses that it has passed on. A message
// from a tab is such an event. The end of an untouched response cannot be observed, so that one stays in the set.
const openNavigations = new Set();
const keepAlive = 'flotilla:keep-alive';
const keepAliveMs = 10_000;

// The addresses whose next navigation is left to the browser, so that it asks for the site's password.
const challenged = new Set();

self.addEventListener('install', (event) => {
  self.skipWaiting();
  if (usesPreload) event.waitUntil(addStaticRoutes(event).catch(() => undefined));
  event.waitUntil(update());
});
self.addEventListener('activate', (event) => event.waitUntil(adjustPreload()));
self.registration.addEventListener('updatefound', adjustPreload);
self.addEventListener('message', (event) => {
  if (event.data !== keepAlive) event.waitUntil(Promise.all([update(), adjustPreload()]));
});
self.addEventListener('fetch', (event) => {
  const { request } = event;
  if (request.method !== 'GET') return;
  const isNavigation = request.mode === 'navigate';
  if (isLeftToBrowser(new URL(request.url))) {
    // No static route covers this path, so the browser has sent the request already.
    if (isNavigation && usesPreload) navigate(event, hostResponse);
  } else if (isNavigation) navigate(event, openPage);
  else if (request.url.startsWith(location.origin + assetsPath)) event.respondWith(openAsset(request));
});

if (isFirefox) {
  setInterval(async () => {
    if (openNavigations.size === 0) return;
    for (const tab of await self.clients.matchAll({ includeUncontrolled: true })) tab.postMessage(keepAlive);
  }, keepAliveMs);
}

const isLeftToBrowser = ({ pathname }) =>
  publicFiles.has(pathname) || excludedPaths.some((path) => `${pathname}/`.startsWith(path));
const isRoot = (request) => withoutFragment(request) === location.origin + root;
const hostResponse = async (event) => (await event.preloadResponse) ?? fetch(event.request);
const cached = (request) => caches.match(request, { cacheName, ignoreVary: true }).catch(() => undefined);
const isHtml = (response) => response.headers.get('content-type')?.startsWith('text/html');

const withoutFragment = ({ url }) => url.split('#')[0];
const asksForPassword = ({ status, headers }) =>
  status === 407 || (status === 401 && /\b(basic|digest|negotiate|ntlm)\b/i.test(headers.get('www-authenticate')));

/** A browser prompts for HTTP authentication only on its own request. A redirect makes it repeat the navigation. */
function navigate(event, open) {
  const address = withoutFragment(event.request);
  if (challenged.delete(address)) return;
  event.respondWith(
    open(event).then((response) => {
      if (!asksForPassword(response)) return response;
      discard(response.body);
      challenged.add(address);
      return Response.redirect(address, 307);
    }),
  );
}

/** Reports a broken deployment or a full disk. `fetch` has other errors when the network is down, which is normal. */
function warn(error) {
  if (!['TypeError', 'AbortError'].includes(error.name)) console.warn('The newest build is not cached:', error);
}

/** Lets the browser request excluded paths and the files of `public` without this worker. */
async function addStaticRoutes(event) {
  const literal = (path) => path.replace(/[+*?:{}()\\]/g, '\\$&');
  const folders = excludedPaths.map((path) => `${literal(path.slice(0, -1))}{/*}?`);
  const patterns = [...folders, ...[...publicFiles].map(literal)].slice(0, maxStaticRoutes);
  const routeOf = (pathname) => ({ condition: { urlPattern: new URLPattern({ pathname }) }, source: 'network' });
  if (patterns.length > 0) await event.addRoutes(patterns.map(routeOf));
}

/** The setting outlasts this worker. A successor that ignores it, as after a rollback, would request routes twice. */
async function adjustPreload() {
  if (!usesPreload) return;
  const { installing, waiting, navigationPreload } = self.registration;
  await (installing || waiting ? navigationPreload.disable() : navigationPreload.enable()).catch(() => undefined);
}

let background;

async function update() {
  background?.abort();
  const download = (background = startDownload(inBackground));
  try {
    const page = await readPage(await fetchRoot(download), download);
    if (page) await cacheBuild(page, download);
  } catch (error) {
    download.abort();
    warn(error);
  } finally {
    download.finish();
  }
}

async function openPage(event) {
  const navigation = Symbol();
  openNavigations.add(navigation);
  if (!(await cached(root))) return hostResponse(event);
  background?.abort(); // if it hangs, the browser holds back other requests for the same files
  const download = startDownload(whileUserWaits);
  try {
    const { response, page } = await loadPage(event, download);
    // A backend may have rendered a route's page, so that one is cached only for a new build.
    if (page && (isRoot(event.request) || !(await isBuildCached(page)))) await cacheBuild(page, download);
    if (page || !response.body) openNavigations.delete(navigation);
    return response;
  } catch {
    download.abort();
    openNavigations.delete(navigation);
    const file = await cachedFile(event.request);
    return file ? await rangeOf(file, event.request) : await cached(root);
  } finally {
    download.finish();
  }
}

/** Returns the built file that a link leads to. Any other address is a route, even in the assets' folder. */
async function cachedFile({ url }) {
  const { pathname } = new URL(url);
  return pathname.startsWith(assetsPath) ? cached(pathname) : undefined;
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
  if (!isRoot(request)) setTimeout(probe, firstProbeMs);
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

/** Returns the response to a navigation, with its `page` if that belongs to a build. Rejects if the host fails. */
async function loadPage(event, download) {
  const { request } = event;
  const startedAt = Date.now();
  async function receive(pending) {
    let response = await unlessAborted(pending, download.signal);
    if (response.status >= 404) {
      discard(response.body);
      if (isRoot(request) || (await cachedFile(request))) throw new Error(`the page has the status ${response.status}`);
      // A route can fail where the static file does not, as at the end of the Worker's daily quota.
      response = await fetchRoot(download);
      return { response, page: await readPage(response, download), isFresh: true };
    }
    return { response, page: await readPage(response, download), isFresh: !mayBeFromHttpCache(request, response) };
  }

  const endProbes = probeHost(request, download);
  try {
    const first = await receive(hostResponse(event));
    if (!first.page || first.isFresh || !(await isOutdated(first.page, startedAt, download))) return first;
    return await receive(fetchPastHttpCache(request)); // the first request has not reached the backend
  } finally {
    endProbes();
  }
}

/** Keeps a navigation's `SameSite` rules. Firefox loses them in a copy of the request, and Chromium with an option. */
function fetchPastHttpCache(request) {
  if (isFirefox) return fetch(request, { cache: 'reload' });
  const copy = new Request(request);
  copy.headers.set('cache-control', 'no-cache');
  return fetch(copy);
}

const discard = (stream) => void stream?.cancel().catch(() => undefined);

/** Stops waiting for a response whose request has no signal. */
function unlessAborted(pending, signal) {
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener('abort', () => reject(signal.reason));
    pending.then((response) => (signal.aborted ? discard(response.body) : resolve(response)), reject);
  });
}

async function fetchRoot({ signal }) {
  const response = await fetch(root, { signal, cache: 'no-store' });
  if (response.status >= 404) throw new Error(`the page has the status ${response.status}`);
  // A navigation refuses a response that has followed a redirect.
  return response.redirected ? new Response(response.body, response) : response;
}

/** Reads a copy of a page that names a built script. Returns null for any other response, without awaiting its end. */
async function readPage(response, download) {
  const isDownload = /^attachment/i.test(response.headers.get('content-disposition') ?? '');
  if (response.status !== 200 || !isHtml(response) || isDownload) return null;
  const storedHtml = (await (await cached(root))?.text()) ?? '';
  const reader = response.clone().body.getReader();
  const cancel = () => {
    discard(reader);
    discard(response.body);
  };
  if (download.signal.aborted) cancel();
  download.signal.addEventListener('abort', cancel);

  const decoder = new TextDecoder();
  const parts = [];
  let html = '';
  let hasScript = false;
  let timer;
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    parts.push(part.value);
    html += decoder.decode(part.value, { stream: true });
    hasScript ||= namedScripts(html).length > 0;
    if (hasScript) clearTimeout(timer);
    else if (download.isAwaited && !storedHtml.startsWith(html)) timer ??= setTimeout(discard, recognitionMs, reader);
  }
  download.signal.throwIfAborted();
  if (!hasScript) return null;
  download.progress();
  return { html, bytes: new Blob(parts), headers: response.headers };
}

/** Whether the browser may have reused a response without asking the host. */
function mayBeFromHttpCache(request, { headers }) {
  const rules = headers.get('cache-control') ?? '';
  if (/no-store/i.test(rules) || ['no-store', 'no-cache', 'reload'].includes(request.cache)) return false;
  if (request.cache !== 'default') return true; // Back, or a restored tab
  if (/no-cache/i.test(rules)) return false;
  if (/stale-while-revalidate/i.test(rules)) return true;
  const [, seconds] = /max-age="?(\d+)/i.exec(rules) ?? [];
  return seconds ? Number(seconds) > 0 : headers.has('expires') || headers.has('last-modified');
}

/**
 * Whether a page is from before the newest deployment. A difference from the application's own page is not enough,
 * because a backend may render each route, and must not be asked twice.
 */
async function isOutdated(page, startedAt, download) {
  const newest = await readPage(await fetchRoot(download), download);
  if (!newest || newest.html === page.html) return false;
  if (page.html === (await (await cached(root))?.text())) return true;
  // Both dates are the host's, in whole seconds.
  const ageMs = Date.parse(newest.headers.get('date')) - Date.parse(page.headers.get('date'));
  if (ageMs > Date.now() - startedAt + 1000) return true;
  const { paths } = await fetchManifest(download);
  return !namedScripts(page.html).some((path) => paths.includes(path) || newest.html.includes(path));
}

async function isBuildCached({ html }) {
  const stored = await cached(root);
  return stored?.headers.has(filesHeader) && namedFiles(await stored.text()).join() === namedFiles(html).join();
}

/** Caches a page with its build. Rejects if one of its files does not arrive. */
async function cacheBuild({ html, bytes, headers }, download) {
  const stored = await cached(root);
  if (stored?.headers.has(filesHeader) && (await stored.text()) === html) return;
  // The files that the page names need not wait for the manifest. A failure counts only if the file is needed.
  const named = new Map(namedFiles(html).map((path) => [path, loadFile(path, download)]));
  void Promise.allSettled(named.values());
  const manifest = await fetchManifest(download);
  download.progress();
  // A page that the manifest does not describe is not the one to cache.
  const isApplication = named.has(manifest.entry);
  const paths = isApplication ? manifest.paths : [...named.keys()];
  const files = await Promise.all(paths.map((path) => named.get(path) ?? loadFile(path, download)));
  // A full disk must not keep the user on an old build.
  if (isApplication) await store(new Response(bytes, { headers }), new Map(files)).catch(warn);
}

function namedFiles(html) {
  const quoted = [...html.matchAll(/"(\/[^"]+\.(?:js|css))"/g)].map(([, path]) => path);
  return [...new Set(quoted)].filter((path) => path.startsWith(assetsPath) && !publicFiles.has(path));
}

const namedScripts = (html) => namedFiles(html).filter((path) => path.endsWith('.js'));

/** Returns the application's script, and all built files. Those of `public` have no hash, so they are not cached. */
async function fetchManifest({ signal }) {
  const response = await fetch(`${root}build-manifest.json`, { signal, cache: 'no-store' });
  if (response.status > 404) throw new Error(`the manifest has the status ${response.status}`);
  const chunks = response.ok && !isHtml(response) ? await response.json() : {};
  const files = Object.values(chunks).flatMap(({ file, css = [], assets = [] }) => [file, ...css, ...assets]);
  return { entry: root + chunks['index.html']?.file, paths: [...new Set(files)].map((file) => root + file) };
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

function startDownload({ silenceMs, totalMs, isAwaited }) {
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
  return { signal: controller.signal, isAwaited, progress, extend, abort, finish };
}
