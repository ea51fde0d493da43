/** A Worker whose token is the user. It runs `/ACTION/ARGUMENT`, and returns its storage at `/stored`. */
import { edgeServer } from '../../../src/server/edge/index.ts';
import type { ObjectNamespace } from '../../../src/server/edge/workers-runtime.ts';
import { wall } from '../wall.ts';
import { readStorage, withExposedStorage } from './exposed-storage.ts';

interface Env {
  readonly GROUPS: ObjectNamespace;
}

const name = 'wall';

const flotilla = edgeServer<Env>({
  url: '/sync',
  authorize({ headers }) {
    const user = headers.get('authorization')?.slice('Bearer '.length);
    return user === undefined || { user, role: 'editor' };
  },
});

export const GroupObject: unknown = withExposedStorage(flotilla.GroupObject);

async function act(request: Request, env: Env, action: string, argument: string): Promise<unknown> {
  const backend = flotilla.backend(env, request);
  if (action === 'delete') return backend.delete({ name });
  if (action === 'recover') return backend.recover({ name, id: argument });
  const group = await backend.open({ name, machine: wall });
  try {
    if (action === 'propose') await group.propose(argument);
    if (action === 'erase') await group.users.erase(argument);
    return { id: group.id, address: backend.address(name), cause: group.status().cause?.kind };
  } finally {
    group.close();
  }
}

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    const [, action = '', argument = ''] = new URL(request.url).pathname.split('/').map(decodeURIComponent);
    if (action === 'sync') return flotilla.fetch(request, env);
    if (action === 'stored') return readStorage(env.GROUPS, name);
    return Response.json(await act(request, env, action, argument));
  },
};
