/** A Worker that hibernates after half a second, and logs the life of its objects. */
import { type EdgeObject, type EdgeServer, edgeServer } from '../../../src/server/edge/index.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';

const machine = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

// oxlint-disable-next-line no-console -- the test reads the log
const log = (line: string): void => console.log(line);
/** The feed's cursor of each namespace. */
const cursors = new Map<string, string>();

const flotilla: EdgeServer<unknown> = edgeServer({
  hibernateAfterMs: 500,
  async onOpen(name, signal, env) {
    signal.addEventListener('abort', () => log(`${name}: onOpen ends`));
    const after = cursors.get(name) ?? null;
    for await (const { command, cursor } of flotilla.backend(env).changes({ name, machine, feed: 'log', after })) {
      if (command === 'slow') await new Promise((resolve) => setTimeout(resolve, 3000));
      log(`${name}: change ${command}`);
      cursors.set(name, cursor);
    }
  },
});

const Base: new (context: object, env: unknown) => EdgeObject = flotilla.GroupObject;

export class GroupObject extends Base {
  constructor(context: object, env: unknown) {
    super(context, env);
    log('new instance');
  }
}

export default {
  async fetch(request: Request, env: unknown): Promise<Response> {
    const [, name] = /^\/propose\/(.+)$/.exec(new URL(request.url).pathname) ?? [];
    if (name === undefined) return flotilla.fetch(request, env);
    const group = await flotilla.backend(env, request).open({ name, machine });
    return Response.json(await group.propose('backend').finally(() => group.close()));
  },
};
