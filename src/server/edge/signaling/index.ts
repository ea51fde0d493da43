/** `flotilla/signaling-worker`: the signaling server as a Cloudflare Worker with one Durable Object. */
import { configOf } from './config.ts';
import { type SignalingContext, TopicsObject } from './topics-object.ts';
import { SignalingRouter } from './signaling-router.ts';
import type { SignalingWorker, SignalingWorkerOptions } from './signaling-worker.ts';

export type {
  SignalingObject,
  SignalingWorker,
  SignalingWorkerLimits,
  SignalingWorkerOptions,
} from './signaling-worker.ts';

/**
 * Creates a signaling server for a Worker. Call it in the Worker's main module, export `SignalingObject`, and bind that
 * class as `SIGNALING`. The Worker needs Node.js compatibility.
 * @throws RaftError INVALID_ARGUMENT
 */
export function signalingWorker<Env = unknown>(options: SignalingWorkerOptions<Env> = {}): SignalingWorker<Env> {
  const config = configOf(options as SignalingWorkerOptions<unknown>);
  const router = new SignalingRouter(config);
  return {
    SignalingObject: class SignalingObject extends TopicsObject {
      constructor(context: object, env: Env) {
        super(config, context as SignalingContext, env);
      }
    },
    fetch: (request, env) => router.fetch(request, env),
  };
}
