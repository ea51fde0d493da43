/**
 * A Worker with accounts, server rendering and a change feed. Namespaces that start with `signed` have access control,
 * and `onOpen` copies the commands of those that start with `fed` to the object `Mirror`.
 */
import { edgeServer, type EdgeServer, type LogFields, notNow } from '../../../src/server/edge/index.ts';
import type { ObjectNamespace } from '../../../src/server/edge/workers-runtime.ts';
import type { RaftError } from '../../../src/errors.ts';
import { list, signedList } from './machines.ts';

interface Env {
  readonly GROUPS: ObjectNamespace;
  readonly MIRROR: ObjectNamespace;
  readonly REFUSED_TOKEN: string;
}

export interface Mirrored {
  readonly cursor: string | null;
  readonly commands: readonly string[];
  readonly isPaused: boolean;
  /** The address that `onOpen` has seen last. */
  readonly address?: string;
}

/** The intervals that run in this isolate, which includes all objects. */
const intervals = new Set<unknown>();
const { setInterval: start, clearInterval: stop } = globalThis;
Object.assign(globalThis, {
  setInterval(callback: () => void, ms: number) {
    const timer = start(callback, ms);
    intervals.add(timer);
    return timer;
  },
  clearInterval(timer: number) {
    intervals.delete(timer);
    stop(timer);
  },
});

async function mirror({ MIRROR }: Env, change: Partial<Mirrored> = {}): Promise<Mirrored> {
  const request = new Request('https://mirror.invalid/', { method: 'POST', body: JSON.stringify(change) });
  return (await MIRROR.get(MIRROR.idFromName('all')).fetch(request)).json() as Promise<Mirrored>;
}

/** What the objects have logged, as `LEVEL EVENT`. */
const logged = new Set<string>();
const logAt =
  (level: string) =>
  ({ event }: LogFields) =>
    logged.add(`${level} ${event}`);

const flotilla: EdgeServer<Env> = edgeServer<Env>({
  url: '/sync',
  closeAfterMs: 1000,
  // oxlint-disable-next-line no-console -- tests read the server's problems from the output of workerd
  log: (problem) => console.warn(JSON.stringify(problem)),
  logger: { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') },
  maxGroups: 2,
  allowedOrigins: ['https://app.example'],
  limits: { maxConnections: 6, maxConnectionsPerAddress: 5 },
  /** The token, or the cookie `session`, is `ROLE.USER`. */
  authorize({ headers }, name, { REFUSED_TOKEN }) {
    const token = headers.get('authorization')?.slice('Bearer '.length) ?? headers.get('cookie')?.split('=')[1];
    const [role = '', user] = token?.split('.') ?? [];
    if (token === 'outage') return notNow;
    if (token === REFUSED_TOKEN) return false;
    return user === undefined ? !name.startsWith('signed') : { user, role };
  },
  async onOpen(name, signal, env) {
    if (!name.startsWith('fed')) return;
    const backend = flotilla.backend(env);
    const { cursor: after } = await mirror(env, { address: backend.address(name) });
    await backend.open({ name, machine: list });
    for await (const { command, cursor } of backend.changes({ name, machine: list, feed: 'mirror', after, signal })) {
      const { commands, isPaused } = await mirror(env);
      if (isPaused) throw new Error('the mirror is paused');
      await mirror(env, { cursor, commands: [...commands, command] });
    }
  },
});

export const GroupObject: EdgeServer<Env>['GroupObject'] = flotilla.GroupObject;

interface MirrorContext {
  readonly storage: {
    readonly kv: { get(key: string): Mirrored | undefined; put(key: string, value: Mirrored): void };
  };
}

export class Mirror {
  readonly #kv: MirrorContext['storage']['kv'];

  constructor({ storage }: MirrorContext) {
    this.#kv = storage.kv;
  }

  async fetch(request: Request): Promise<Response> {
    const change = (await request.json()) as Partial<Mirrored>;
    const mirrored = { cursor: null, commands: [], isPaused: false, ...this.#kv.get('all'), ...change };
    this.#kv.put('all', mirrored);
    return Response.json(mirrored);
  }
}

/** Runs `/ACTION/NAME/ARGUMENT`. */
async function act(request: Request, env: Env): Promise<unknown> {
  const [, action, name = '', argument = ''] = new URL(request.url).pathname.split('/');
  const backend = flotilla.backend(env, request);
  const machine = name.startsWith('signed') ? signedList : list;
  if (action === 'timers') return intervals.size;
  if (action === 'logged') return [...logged];
  if (action === 'mirror') return mirror(env, name === '' ? {} : { isPaused: name === 'pause' });
  if (action === 'forward') return (await env.GROUPS.get(env.GROUPS.idFromName(name)).fetch(request)).status;
  if (action === 'delete') return (await backend.delete({ name })).deleted;
  if (action === 'recover') return backend.recover({ name, id: argument });
  if (action === 'remove-feed') return backend.removeFeed({ name, feed: 'request' });
  if (action === 'changes') {
    const commands: string[] = [];
    for await (const { command } of backend.changes({ name, machine, feed: 'request', after: null })) {
      if (commands.push(command.slice(0, 20)) === Number(argument)) break;
    }
    return commands;
  }
  const group = await backend.open({ name, machine, create: action !== 'find' });
  try {
    if (action === 'propose') await group.propose(argument);
    if (action === 'cause') return group.status().cause ?? null;
    if (action === 'remove') await group.users.remove(argument);
    if (action === 'erase') await group.users.erase(argument);
    const state = group.state.map((item) => item.slice(0, 20));
    return { id: group.id, state, invite: group.invite, address: backend.address(name) };
  } finally {
    group.close();
  }
}

const worker: Pick<EdgeServer<Env>, 'fetch'> = {
  async fetch(request, env) {
    if (new URL(request.url).pathname.startsWith('/sync/')) return flotilla.fetch(request, env);
    const describe = (error: unknown): object => ({ code: (error as RaftError).code, message: String(error) });
    return Response.json(await act(request, env).catch(describe));
  },
};
export default worker;
