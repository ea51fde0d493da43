/** A hosting Worker that returns its object's storage at `/stored`. */
import { hostingWorker } from '../../../src/server/edge/index.ts';
import type { ObjectNamespace } from '../../../src/server/edge/workers-runtime.ts';
import { readStorage, withExposedStorage } from './exposed-storage.ts';

const hosting = hostingWorker();

export const SignalingObject: unknown = withExposedStorage(hosting.SignalingObject);

export default {
  fetch: (request: Request, env: { readonly SIGNALING: ObjectNamespace }): Promise<Response> =>
    request.url.endsWith('/stored') ? readStorage(env.SIGNALING, 'hosting') : hosting.fetch(request, env),
};
