/** The one Durable Object of a signaling Worker: charges each event to its address, and passes it on. */
import { networkOf, type Refusal } from '../../../../signaling-server/admission.ts';
import type { Connection } from '../../../../signaling-server/connection.ts';
import { retryAfter } from '../../../../signaling-server/protocol.ts';
import { refusalPhrases } from '../../../transport/refusal-phrases.ts';
import { refusedSocket } from '../signaling-socket.ts';
import { closeSocket, upgradedFor } from '../workers-runtime.ts';
import type { SignalingConfig } from './config.ts';
import { costs, type CountStorage, DailyBudget } from './daily-budget.ts';
import { HibernatingClients, type SocketContext } from './hibernating-clients.ts';
import { stunResponse, TurnCredentials, turnKeyOf } from './ice-servers.ts';
import { LowShareNotices } from './low-share-notices.ts';
import type { SignalingObject } from './signaling-worker.ts';

export interface SignalingContext extends SocketContext {
  readonly storage: { readonly kv: CountStorage };
}

export const overBudget: Refusal = {
  code: 'address-full',
  message: `this IP address has reached ${refusalPhrases.addressQuota}; ${retryAfter(60_000)}`,
};

export class TopicsObject implements SignalingObject {
  readonly #config: SignalingConfig;
  readonly #clients: HibernatingClients;
  readonly #budget: DailyBudget;
  readonly #notices = new LowShareNotices();
  readonly #turn: TurnCredentials | null;

  constructor(config: SignalingConfig, context: SignalingContext, env: unknown) {
    this.#config = config;
    this.#clients = new HibernatingClients(config, context);
    this.#budget = new DailyBudget(context.storage.kv, config.maxDailyRequestsPerAddress);
    const key = turnKeyOf(env, config.logProblem);
    this.#turn = key && new TurnCredentials(key, config.signaling.clock, config.logProblem);
  }

  async fetch(request: Request): Promise<Response> {
    const network = networkOf(request.headers.get('cf-connecting-ip') ?? '');
    if (request.headers.has('upgrade')) {
      const socket = this.#spend(network, costs.connection) ? this.#clients.accept(network) : refusedSocket(overBudget);
      return upgradedFor(request, socket);
    }
    if (!this.#spend(network, costs.request)) return new Response(`${overBudget.message}\n`, { status: 429 });
    return (await this.#turn?.respond()) ?? stunResponse();
  }

  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): void {
    const client = this.#clients.receivedFrom(socket);
    if (client === undefined) {
      closeSocket(socket);
    } else if (this.#spend(client.connection.address, costs.message)) {
      client.adapter.receive(message);
      this.#notify(socket, client.connection);
    } else {
      client.connection.end(overBudget.code, overBudget.message);
    }
  }

  #notify(socket: WebSocket, connection: Connection): void {
    const now = this.#config.signaling.clock.now();
    const notice = this.#notices.update(socket, this.#budget.lowShareOf(connection.address, now), now);
    if (notice !== null) connection.sendText(notice);
  }

  webSocketClose(socket: WebSocket): void {
    this.#clients.receivedFrom(socket)?.adapter.close();
    closeSocket(socket);
  }

  webSocketError(socket: WebSocket): void {
    this.webSocketClose(socket);
  }

  #spend(network: string, cost: number): boolean {
    const { signaling, logProblem } = this.#config;
    if (this.#budget.spend(network, cost, signaling.clock.now())) return true;
    logProblem('limits', 'an IP address has reached maxDailyRequestsPerAddress, and is refused until 00:00 UTC');
    return false;
  }
}
