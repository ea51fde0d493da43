/** Lets a test read all that a Durable Object stores. This code runs in the Worker. */
import type { HostingContext } from '../../../src/server/edge/hosting/hosting-runtime.ts';
import type { ObjectNamespace } from '../../../src/server/edge/workers-runtime.ts';

const url = 'https://storage.invalid/';
const logUrl = `${url}log`;

/** A key, and the bytes of its value. */
export type ExposedRow = readonly [key: string, value: readonly number[]];

const bytesOf = (value: unknown): number[] => [
  ...(value instanceof Uint8Array ? value : new TextEncoder().encode(JSON.stringify(value))),
];

function rowsOf({ kv, sql }: HostingContext['storage']): ExposedRow[] {
  const pairs = kv.list({ start: undefined, end: undefined, reverse: undefined, limit: undefined });
  const rows = [...pairs].map(([key, value]): ExposedRow => [key, bytesOf(value)]);
  // The runtime's own tables hold the pairs above, and cannot be queried.
  const tables = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB '*_cf_*'";
  for (const { name } of sql.exec(tables).toArray() as { name: string }[]) {
    for (const row of sql.exec(`SELECT * FROM "${name}"`).toArray()) rows.push([name, bytesOf(row)]);
  }
  return rows;
}

function logBytesOf({ kv }: HostingContext['storage']): number {
  const pairs = kv.list({ start: 'entries!', end: 'entries"', reverse: undefined, limit: undefined });
  return [...pairs].reduce((sum, [, value]) => sum + value.byteLength, 0);
}

interface DurableObject {
  fetch(request: Request): Promise<Response>;
}

type ObjectClass<Env> = new (context: HostingContext, env: Env) => DurableObject;

/** Returns a subclass that also answers `readStorage` and `readLogBytes`. */
export const withExposedStorage = <Env>(Base: ObjectClass<Env>): ObjectClass<Env> =>
  class extends Base {
    readonly #storage: HostingContext['storage'];

    constructor(context: HostingContext, env: Env) {
      super(context, env);
      this.#storage = context.storage;
    }

    override fetch(request: Request): Promise<Response> {
      if (request.url === logUrl) return Promise.resolve(Response.json(logBytesOf(this.#storage)));
      return request.url === url ? Promise.resolve(Response.json(rowsOf(this.#storage))) : super.fetch(request);
    }
  };

export const readStorage = (objects: ObjectNamespace, name: string): Promise<Response> =>
  objects.get(objects.idFromName(name)).fetch(new Request(url));

/** Responds with the size of the log entries of all groups in the object. */
export const readLogBytes = (objects: ObjectNamespace, name: string): Promise<Response> =>
  objects.get(objects.idFromName(name)).fetch(new Request(logUrl));
