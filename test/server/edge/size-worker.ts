/** A Worker with a small size limit. `/write` replaces a large text, and returns how many entries it has replayed. */
import { defineMachine } from '../../../src/machine/reducer.ts';
import { edgeServer, type EdgeServer } from '../../../src/server/edge/index.ts';

const machine = defineMachine({ name: 'text', initial: '', apply: (_, state: string) => ({ state, result: null }) });
// A hibernation during the pause between two compactions would postpone the verdict until the namespace wakes.
const flotilla: EdgeServer<unknown> = edgeServer({ maxGroupBytes: 6e6, hibernateAfterMs: Infinity });

export const GroupObject: EdgeServer<unknown>['GroupObject'] = flotilla.GroupObject;

const worker: Pick<EdgeServer<unknown>, 'fetch'> = {
  async fetch(request, env) {
    if (new URL(request.url).pathname !== '/write') return flotilla.fetch(request, env);
    const group = await flotilla.backend(env, request).open({ name: 'text', machine });
    const { lastIndex, startIndex } = group.control.replica().member.components.raft;
    await group.propose('x'.repeat(900_000));
    group.close();
    return Response.json(lastIndex - startIndex);
  },
};
export default worker;
