/** Starts the simulation worker, also in a sandboxed frame. */
import workerPath from './worker.ts?worker&url';

/** A frame that is sandboxed without `allow-same-origin` has an opaque origin, and no storage or service worker. */
export const isSandboxed: boolean = origin === 'null';

export function startWorker(): Worker {
  const { href } = new URL(workerPath, location.href);
  // A worker's script must have the origin of its page or be a `data:` URL. Its imports only need CORS.
  const script = isSandboxed ? `data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(href)};`)}` : href;
  return new Worker(script, { type: 'module' });
}
