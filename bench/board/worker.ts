/** The hosting Worker of the arrivals. The pages come from another port, and all have one address. */
import { hostingWorker } from '../../src/server/edge/index.ts';

type Hosting = ReturnType<typeof hostingWorker>;

const hosting: Hosting = hostingWorker({ allowedOrigins: null, limits: { maxDailyRequestsPerAddress: 1e9 } });
const handler: Pick<Hosting, 'fetch'> = { fetch: hosting.fetch };

export const SignalingObject: Hosting['SignalingObject'] = hosting.SignalingObject;
export default handler;
