/** The Worker's `fetch`: checks the origin and `authorize`, so that a refused client never wakes the object. */
import { originRefused, type Refusal, unauthorized } from '../../../../signaling-server/admission.ts';
import { systemClock } from '../../../system-clock.ts';
import { notNow } from '../../namespaces/not-now.ts';
import { PageAccess } from '../../namespaces/page-access.ts';
import { refusedSocket } from '../signaling-socket.ts';
import { isUpgrade, type ObjectNamespace, upgradedFor } from '../workers-runtime.ts';
import type { SignalingConfig } from './config.ts';
import { stunResponse, turnKeyOf } from './ice-servers.ts';

/** Subdomains of `localhost` are loopback too (RFC 6761), and `flotilla/playwright` gives one to each member. */
const localOrigin = /^https?:\/\/(([\w-]+\.)*localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/;
export const unavailable: Refusal = {
  code: 'unavailable',
  message: 'the Worker is unavailable; its log has the reason',
};
const missingBinding = 'add {"name":"SIGNALING","class_name":"SignalingObject"} to durable_objects.bindings';

export const plain = (status: number, text: string): Response => new Response(`${text}\n`, { status });

interface AssetsEnv {
  readonly FLOTILLA_ASSETS?: { fetch(request: Request): Promise<Response> };
}

/**
 * Returns a request for a page to the site's static files, where `not_found_handling` applies. Cloudflare does that
 * only for `Sec-Fetch-Mode: navigate`, which Firefox does not send through a service worker. Browsers do not accept
 * HTML by name when they load a script, so a missing one gets 404. With `run_worker_first`, it would get the page.
 * The binding is not the usual `ASSETS`, because an application with that one may rely on the 404.
 */
function pageFallback(request: Request, { FLOTILLA_ASSETS: assets }: AssetsEnv): Promise<Response> | Response {
  const wantsPage = request.headers.get('accept')?.includes('text/html') === true;
  return wantsPage && assets !== undefined ? assets.fetch(request) : plain(404, 'not found');
}

export class SignalingRouter {
  readonly #config: SignalingConfig;
  /** The access check for each `env`. It outlives a request, because it limits the rate of its warnings. */
  readonly #access = new WeakMap<object, PageAccess>();

  constructor(config: SignalingConfig) {
    this.#config = config;
  }

  async fetch(request: Request, given: unknown): Promise<Response> {
    const env = Object(given) as object;
    const path = new URL(request.url).pathname.replace(/\/$/, '');
    if (path === '/signaling') return this.#connect(request, env);
    if (path.startsWith('/signaling/')) return plain(404, 'not found');
    if (path !== '/ice-servers') return pageFallback(request, env);
    if (!this.allowsOrigin(request, env)) return plain(403, originRefused.message);
    return this.withCors(await this.#iceServers(request, env), request, env);
  }

  /** A refused page is also upgraded and then closed, because browsers do not expose the status of a failed upgrade. */
  async #connect(request: Request, env: object): Promise<Response> {
    if (!isUpgrade(request)) {
      return plain(426, 'this is a Flotilla signaling server: pass its address as `signaling`');
    }
    const refusal = this.allowsOrigin(request, env) ? await this.#authorize(request, env) : originRefused;
    const response = refusal === null ? await this.askObject(request, env) : null;
    return response ?? upgradedFor(request, refusedSocket(refusal ?? unavailable));
  }

  async #iceServers(request: Request, env: object): Promise<Response> {
    if (request.method === 'OPTIONS') return new Response(null, { status: 204 });
    if (request.method !== 'GET' || request.headers.has('upgrade')) return plain(405, 'use GET');
    const refusal = await this.#authorize(request, env);
    if (refusal !== null) return plain(refusal === unauthorized ? 401 : 503, refusal.message);
    if (turnKeyOf(env, this.#config.logProblem) === null) return stunResponse();
    return (await this.askObject(request, env)) ?? stunResponse();
  }

  protected withCors(original: Response, request: Request, env: object): Response {
    const response = new Response(original.body, original);
    const { headers } = response;
    const origin = request.headers.get('origin');
    headers.set('vary', 'origin, authorization');
    if (origin === null) return response;
    headers.set('access-control-allow-origin', origin);
    headers.set('access-control-allow-headers', 'authorization');
    headers.set('access-control-max-age', '600');
    if (this.accessFor(env).allowsCookies(request)) headers.set('access-control-allow-credentials', 'true');
    return response;
  }

  protected allowsOrigin({ url, headers }: Request, env: object): boolean {
    const origin = headers.get('origin');
    if (origin === null || origin === new URL(url).origin) return true;
    if (this.#config.allowedOrigins === undefined) return localOrigin.test(origin);
    return this.accessFor(env).allowsOrigin(origin);
  }

  async #authorize(request: Request, env: object): Promise<Refusal | null> {
    const page = await this.accessFor(env).identify(() => request, '');
    if (page === notNow) return unavailable;
    return page === null ? unauthorized : null;
  }

  protected accessFor(env: object): PageAccess {
    const { authorize, allowedOrigins = null, logProblem } = this.#config;
    const access =
      this.#access.get(env) ??
      new PageAccess({
        clock: systemClock,
        allowedOrigins,
        warn: logProblem,
        authorize: authorize && ((request) => authorize(request, env)),
      });
    this.#access.set(env, access);
    return access;
  }

  /** Resolves to null if the object fails, as it does when the account's quota is used up. */
  protected askObject(request: Request, env: object): Promise<Response | null> {
    return this.forward('signaling', request, env).catch(() => null);
  }

  /** Passes a request to the object with this name. Logs a failure, and rejects with it. */
  protected async forward(
    name: string,
    request: Request,
    env: { readonly SIGNALING?: ObjectNamespace },
  ): Promise<Response> {
    const { logProblem } = this.#config;
    try {
      if (env.SIGNALING === undefined) throw new Error(missingBinding);
      const response = await env.SIGNALING.get(env.SIGNALING.idFromName(name)).fetch(request);
      logProblem('Durable Object', null);
      return response;
    } catch (error) {
      logProblem('Durable Object', String(error));
      throw error;
    }
  }
}
