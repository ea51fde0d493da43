/**
 * `flotilla/edge`: connects pages and hosts their groups in a Cloudflare Worker, with a Durable Object per namespace.
 */
import { validator } from '../../arguments.ts';
import { systemClock } from '../../system-clock.ts';
import { WorkerBackend } from './edge-backend.ts';
import { configOf, urlOf } from './edge-config.ts';
import type { EdgeOptions, EdgeServer } from './edge-server.ts';
import { NamespaceObject } from './group-object.ts';
import { WorkerRouter } from './worker-router.ts';
import type { ObjectContext } from './workers-runtime.ts';

export { generateKey } from '../hosting/catalog/key-secret.ts';
export type { HostingWorkerOptions } from './hosting/hosting-options.ts';
export { hostingWorker } from './hosting/hosting-worker.ts';
export { notNow } from '../namespaces/not-now.ts';
export type { EdgeBackend, EdgeLimits, EdgeObject, EdgeOptions, EdgeServer } from './edge-server.ts';
export type { Account, DisconnectOptions } from '../namespaces/account.ts';
export type { BackendOpenOptions } from '../backend/open-options.ts';
export type { FeedChange, ChangesOptions, CursorStep, FeedOptions, Resync } from '../backend/feed/feed-options.ts';
export type { LogFields, Logger } from '../../host/logger.ts';
export type { ServerLog, ServerLogEvent } from '../namespaces/problem-log.ts';

const validateEnv = validator("the Worker's bindings", (given) => typeof given === 'object' && given !== null);
const validateRequest = validator('a Request', (given) => given === undefined || URL.canParse((given as Request).url));

/**
 * Creates a server for a Worker. Call it in the Worker's main module, export `GroupObject`, and pass the requests below
 * `/g/` to `fetch`. The Worker needs Node.js compatibility, a binding for the class, and the secret `FLOTILLA_KEY`.
 * @throws RaftError INVALID_ARGUMENT
 */
export function edgeServer<Env = unknown>(options: EdgeOptions<Env> = {}): EdgeServer<Env> {
  const config = configOf(options as EdgeOptions<unknown>);
  const router = new WorkerRouter(config);
  return {
    GroupObject: class GroupObject extends NamespaceObject {
      constructor(context: object, env: Env) {
        super(config, context as ObjectContext, env);
      }
    },
    fetch: (request, env) => router.fetch(request, env),
    backend(env, request) {
      validateEnv(env, 'env');
      const url = urlOf(config, validateRequest(request, 'request'));
      const { binding } = config;
      return WorkerBackend.current ?? new WorkerBackend({ env, binding, clock: systemClock, url: () => url });
    },
  };
}
