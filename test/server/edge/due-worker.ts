/** A Worker with a scheduled command. `/set` schedules it, and the log shows when it is applied. */
import { edgeServer, type EdgeServer } from '../../../src/server/edge/index.ts';
import { timerMachine } from '../namespaces/timer-machine.ts';

// oxlint-disable-next-line no-console -- the test reads the log, because a request would wake the object
const machine = timerMachine(() => console.warn('the timer has fired'));
const flotilla: EdgeServer<unknown> = edgeServer({
  machines: (name) => (name === 'timer' ? machine : null),
  closeAfterMs: 1000,
  hibernateAfterMs: 500,
});

export const GroupObject: EdgeServer<unknown>['GroupObject'] = flotilla.GroupObject;

const worker: Pick<EdgeServer<unknown>, 'fetch'> = {
  async fetch(request, env) {
    const { pathname } = new URL(request.url);
    if (pathname.startsWith('/g/')) return flotilla.fetch(request, env);
    const group = await flotilla.backend(env, request).open({ name: 'timer', machine });
    if (pathname === '/set') await group.propose(13_000);
    const answer = pathname === '/invite' ? group.invite : group.state.fired;
    group.close();
    return Response.json(answer);
  },
};
export default worker;
