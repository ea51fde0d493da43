/** A signaling Worker with low limits. `/instances` counts the object's instances without waking it. */
import { type SignalingWorker, signalingWorker } from '../../../src/server/edge/signaling/index.ts';

const signaling = signalingWorker({
  authorize: ({ headers }) => headers.get('authorization') !== 'Bearer revoked',
  limits: { handshakeMs: 2000, maxConnectionsPerAddress: 2, maxDailyRequestsPerAddress: 20, silentMs: 40_000 },
});
const listed = signalingWorker({ allowedOrigins: ['https://*.pages.test'] });
let instances = 0;

export const SignalingObject: SignalingWorker<unknown>['SignalingObject'] = class extends signaling.SignalingObject {
  readonly instance = ++instances;
};

const worker: Pick<SignalingWorker<unknown>, 'fetch'> = {
  fetch(request, env) {
    const { pathname, search } = new URL(request.url);
    if (pathname === '/instances') return Promise.resolve(Response.json(instances));
    return (search === '?listed' ? listed : signaling).fetch(request, env);
  },
};

export default worker;
