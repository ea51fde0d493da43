/** The Worker of the published site. Cloudflare serves the files, and this adds `/signaling` and `/ice-servers`. */
import { type SignalingWorker, signalingWorker } from '../../src/server/edge/signaling/index.ts';

// A class shares one address, and each phone that wakes up reconnects to all others. The default share lasts for about
// one lecture with 30 phones. This one is half of the free plan.
const signaling: SignalingWorker<unknown> = signalingWorker({ limits: { maxDailyRequestsPerAddress: 50_000 } });

export const SignalingObject: typeof signaling.SignalingObject = signaling.SignalingObject;

const worker: Pick<typeof signaling, 'fetch'> = { fetch: signaling.fetch };
export default worker;
