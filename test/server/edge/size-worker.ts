/**
 * A Worker with a small size limit. `/write` replaces a large text, and returns how many entries it has replayed,
 * without receipts.
 * `/log-bytes` returns the size of the logs in the namespace `board`.
 */
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { receiptAt } from '../../../src/member/receipts/receipt-log.ts';
import { edgeServer, type EdgeServer } from '../../../src/server/edge/index.ts';
import type { ObjectNamespace } from '../../../src/server/edge/workers-runtime.ts';
import { readLogBytes, withExposedStorage } from './exposed-storage.ts';

interface Env {
  readonly GROUPS: ObjectNamespace;
}

const machine = defineMachine({ name: 'text', initial: '', apply: (_, state: string) => ({ state, result: null }) });
// A hibernation during the pause between two compactions would postpone the verdict until the namespace wakes.
const flotilla: EdgeServer<Env> = edgeServer({ maxGroupBytes: 6e6, hibernateAfterMs: Infinity });

export const GroupObject: ReturnType<typeof withExposedStorage<Env>> = withExposedStorage(flotilla.GroupObject);

const worker: Pick<EdgeServer<Env>, 'fetch'> = {
  async fetch(request, env) {
    const { pathname } = new URL(request.url);
    if (pathname === '/log-bytes') return readLogBytes(env.GROUPS, 'board');
    if (pathname !== '/write') return flotilla.fetch(request, env);
    const group = await flotilla.backend(env, request).open({ name: 'text', machine });
    const { raft } = group.control.replica().member.components;
    const indexes = Array.from({ length: raft.lastIndex - raft.startIndex }, (_, i) => raft.lastIndex - i);
    const replayed = indexes.filter((index) => receiptAt(raft, index) === null).length;
    await group.propose('x'.repeat(900_000));
    group.close();
    return Response.json(replayed);
  },
};
export default worker;
