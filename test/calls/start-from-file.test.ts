/** Runs the recipe "Start a newcomer from a file" of the persistence guide, with a web server on loopback. */
import { openPage } from './page.ts';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { runInThisContext } from 'node:vm';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { decodeInvite } from '../../src/identity/invite.ts';
import * as flotilla from '../../src/index.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { closing, connect, newTransport, until } from '../transport/custom/wires.ts';

beforeEach(openPage);

type Notes = flotilla.Group<string[], string, null>;
type Machine = flotilla.MachineDefinition<string[], string, null>;

const rules = {
  name: 'notes',
  initial: [] as string[],
  apply: (notes: string[], note: string) => ({ state: [...notes, note], result: null }),
};
const open = flotilla.defineMachine(rules);
const controlled = flotilla.defineMachine({ ...rules, may: 'editor' });
const exportedBytes = 900_000;
const laterBytes = 30_000;

const guide = readFileSync('docs/guides/persistence.md', 'utf8');
const [, recipe] = /## Start a newcomer from a file[^]*?```ts\nimport .*\n([^]*?)```/.exec(guide) ?? [];
let names = 0;

async function newBrowser() {
  const database = await openDatabase({ name: `browser ${++names}`, store: createMemoryStore() });
  onTestFinished(() => database.close());
  return { database, transport: newTransport(), tabLinks: false };
}

/** Serves `body` at `path` and nothing else. Returns the server's origin. */
async function serve(path: string, body: Uint8Array): Promise<string> {
  const server = createServer(({ url }, response) => response.writeHead(url === path ? 200 : 404).end(body));
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Creates a group, exports it, and continues with one more command. */
async function start(machine: Machine) {
  const browser = await newBrowser();
  const group = closing(await flotilla.createGroup({ machine, ...browser }));
  await group.propose('x'.repeat(exportedBytes));
  await group.snapshot();
  const file = Buffer.from(await (await flotilla.exportStore(browser.database, group.id)).arrayBuffer());
  await group.propose('y'.repeat(laterBytes));
  const newcomer = await newBrowser();
  connect(browser.transport, newcomer.transport);

  /** Runs the recipe in the newcomer's browser. */
  async function run(origin: string): Promise<Notes> {
    const scope = {
      machine,
      invite: group.invite,
      fetch: (path: string) => fetch(origin + path),
      inspectInvite: flotilla.inspectInvite,
      listGroups: () => flotilla.listGroups(newcomer),
      importStore: (blob: Blob, options: flotilla.ImportOptions) =>
        flotilla.importStore(blob, { ...options, ...newcomer }),
      joinGroup: (options: { machine: Machine; invite: string }) => flotilla.joinGroup({ ...options, ...newcomer }),
    };
    const source = `async ({ ${Object.keys(scope).join()} }) => { ${recipe}; return group; }`;
    const joined = closing(await (runInThisContext(source) as (given: object) => Promise<Notes>)(scope));
    await joined.propose('joined');
    expect(joined.state.slice(0, 3).map(({ length }) => length)).toEqual([exportedBytes, laterBytes, 6]);
    return joined;
  }
  return { group, file, newcomer, run, path: `/exports/${group.id}` };
}

const sentBytes = (group: Notes): number => group.metrics().traffic.sent.bulk.bytes;

test('a newcomer fetches only the commands after the file from its peers, and can return', async () => {
  const { group, file, path, run } = await start(open);
  const origin = await serve(path, file);
  const joined = await run(origin);
  expect(sentBytes(group)).toBeGreaterThan(laterBytes);
  expect(sentBytes(group)).toBeLessThan(2 * laterBytes);
  joined.close();
  expect((await run(origin)).memberId).toBe(joined.memberId);
});

test('with access control, a newcomer joins, but fetches everything from its peers', async () => {
  const { group, file, path, run } = await start(controlled);
  await run(await serve(path, file));
  expect(sentBytes(group)).toBeGreaterThan(exportedBytes);
});

test.each(['missing', 'truncated'])('a newcomer fetches everything from its peers if the file is %s', async (fault) => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const { group, file, path, run } = await start(open);
  const origin = await serve(fault === 'missing' ? '/other' : path, file.subarray(0, -100));
  await run(origin);
  expect(sentBytes(group)).toBeGreaterThan(exportedBytes);
});

test('without access control, the file alone lets its holder write', async () => {
  const { file, newcomer } = await start(open);
  const { id } = await flotilla.importStore(new Blob([file]), { as: 'member', ...newcomer });
  const holder = closing(await flotilla.openGroup({ machine: open, id, ...newcomer }));
  await expect(holder.propose('uninvited')).resolves.toBeNull();
});

test('with access control, the file has no keys, and does not admit its holder', async () => {
  const { group, file, newcomer } = await start(controlled);
  expect(file.includes(decodeInvite(group.invite).key ?? '')).toBe(false);
  await flotilla.importStore(new Blob([file]), { as: 'member', ...newcomer });
  expect((await newcomer.database.group(group.id))?.keys).toBeUndefined();
  const holder = closing(await flotilla.openGroup({ machine: controlled, id: group.id, ...newcomer }));
  await until(() => holder.status().stopped);
  expect(holder.status().stopped?.code).toBe('REMOVED');
  expect(holder.state).toHaveLength(1);
});
