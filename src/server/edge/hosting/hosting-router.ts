/** The `fetch` of a hosting Worker: the routes and checks of the signaling Worker, and the routes of a server. */
import { originRefused } from '../../../../signaling-server/admission.ts';
import { requestIn } from '../../../features/server-client/socket-request.ts';
import { bufferSource } from '../../../identity/crypto.ts';
import { type RequestRoute, routeOf } from '../../namespaces/namespaces.ts';
import { handlePageRequest, type PageResponse } from '../../namespaces/page-requests.ts';
import { stunResponse } from '../signaling/ice-servers.ts';
import { plain, SignalingRouter, unavailable } from '../signaling/signaling-router.ts';
import { overSocket } from '../worker-router.ts';
import { isUpgrade } from '../workers-runtime.ts';
import { type HostingConfig, serverPath } from './hosting-config.ts';
import { checkOperator, isOperatorRequest } from './operator-routes.ts';
import { isQuotaError, quotaExhausted, refuse } from './refusals.ts';

/** The signaling Worker's object has another name, so a rollback leaves the hosted groups untouched. */
const objectName = 'hosting';

export class HostingRouter extends SignalingRouter {
  readonly #config: HostingConfig;

  constructor(config: HostingConfig) {
    super(config);
    this.#config = config;
  }

  override async fetch(request: Request, given: unknown): Promise<Response> {
    const env = Object(given) as object;
    if (isOperatorRequest(request))
      return checkOperator(request, env, this.#config.logProblem) ?? this.askObject(request, env);
    const { pathname } = new URL(request.url);
    const route = pathname.startsWith(serverPath) ? routeOf(pathname.slice(serverPath.length)) : null;
    if (route?.name !== '') return super.fetch(request, env);
    switch (route.kind) {
      case 'signaling':
        return isUpgrade(request) ? super.fetch(request, env) : this.#address(request, env);
      case 'link':
        // A link has no token. Its ticket proves that an authorized connection has preceded it.
        if (!this.allowsOrigin(request, env)) return plain(403, originRefused.message);
        return isUpgrade(request) ? this.askObject(request, env) : plain(404, 'not found');
      case 'keep':
      case 'join': {
        const carried = isUpgrade(request) ? requestIn(request) : null;
        const response = await this.#answer(route, carried ?? request, env);
        return carried === null ? response : overSocket(response);
      }
    }
  }

  /** Answers with the address for pages. The key in it is public, so `authorize` does not run. */
  async #address(request: Request, env: object): Promise<Response> {
    if (!this.allowsOrigin(request, env)) return plain(403, originRefused.message);
    if (request.method === 'OPTIONS') return this.withCors(new Response(null, { status: 204 }), request, env);
    if (!['GET', 'HEAD'].includes(request.method)) return plain(405, 'use GET, or open a WebSocket');
    return this.withCors(await this.askObject(request, env), request, env);
  }

  #answer({ name, kind }: RequestRoute, request: Request, env: object): Promise<Response> {
    const access = this.accessFor(env);
    return handlePageRequest(request, {
      name,
      incoming: undefined,
      access: {
        allowsOrigin: () => this.allowsOrigin(request, env),
        allowsCookies: () => access.allowsCookies(request),
        identify: () => access.identify(() => request, name),
      },
      // This server has no accounts, so a page that asks to join opens an ordinary room.
      deliver: async ({ body }) => (kind === 'join' ? { status: 204 } : this.#keep(request, body, env)),
    });
  }

  async #keep(request: Request, invite: Uint8Array, env: object): Promise<PageResponse> {
    const headers = { 'cf-connecting-ip': this.#config.edge.addressOf(request) };
    const post = new Request(request.url, { method: 'POST', headers, body: bufferSource(invite) });
    const response = await this.askObject(post, env);
    const { status } = response;
    return response.ok ? { status } : { status, json: (await response.json()) as object };
  }

  /** Resolves to a refusal if the object fails, or to the STUN server for `/ice-servers`. */
  protected override askObject(request: Request, env: object): Promise<Response> {
    return this.forward(objectName, request, env).catch((error: unknown) => {
      if (!new URL(request.url).pathname.startsWith(serverPath)) return stunResponse();
      return refuse(request, 503, isQuotaError(error) ? quotaExhausted : unavailable);
    });
  }
}
