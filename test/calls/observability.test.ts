/** Runs the examples of the observability guide, and `listOpenGroups` in a page and in Node. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import * as flotilla from '../../src/index.ts';
import * as node from '../../src/node/index.ts';
import { list, type List } from '../host/tabs.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { openPage } from './page.ts';

beforeEach(openPage);

const blocks = [...readFileSync('docs/guides/observability.md', 'utf8').matchAll(/^```ts\n([\s\S]*?)^```$/gm)];

/** Runs the code block that contains `words`, and returns the value of its variable `name`. */
async function run<Value>(words: string, name = 'null'): Promise<Value> {
  const at = blocks.findIndex(([block]) => block.includes(words));
  const code = blocks[at]?.[1]?.replace("'flotilla-data'", () => JSON.stringify(temporaryFolder()));
  if (code === undefined) throw new Error(`the guide has no code with ${words}`);
  const path = resolve(`dist/observability/${at}.ts`);
  mkdirSync('dist/observability', { recursive: true });
  writeFileSync(path, `${code}export const value = ${name};\n`);
  return ((await import(/* @vite-ignore */ path)) as { readonly value: Value }).value;
}

test('the examples for a page log to the console, and show freshness, an index and the open groups', async () => {
  const info = vi.spyOn(console, 'info').mockReturnValue();
  onTestFinished(() => info.mockRestore());
  const show = vi.fn();
  vi.stubGlobal('RTCPeerConnection', undefined);
  vi.stubGlobal('machine', list).stubGlobal('show', show);
  const group = await run<List>('logger: console', 'group');
  const { id, memberId } = group;
  const won = { event: 'election.won', group: id, member: memberId, term: group.status().member.term };
  expect(info).toHaveBeenCalledWith(won, 'became the leader');

  vi.stubGlobal('group', group);
  for (const words of ['sinceLeaderContact', 'proposed.index', 'listOpenGroups']) await run(words);
  expect(show.mock.calls).toEqual([['Up to date'], [1, group.log(1)[0]?.index], [id, 'leader', memberId, 1]]);

  const other = await flotilla.createGroup({ machine: list, storage: 'memory' });
  expect(flotilla.listOpenGroups().map((each) => each.id)).toEqual([id, other.id]);
  for (const each of [group, other]) each.close();
  expect(flotilla.listOpenGroups()).toEqual([]);
});

test('the example for Node opens a host, whose groups are listed with those of other hosts', async () => {
  const host = await run<Awaited<ReturnType<typeof node.openNodeHost>>>('openNodeHost', 'host');
  const group = await host.create(list, null);
  const other = await node.createGroup({ machine: list, storage: 'memory', signaling: 'ws://127.0.0.1:9' });
  const { id, memberId } = group;
  expect(host.listOpenGroups()).toEqual([
    {
      ...{ id, memberId, machine: 'list', phase: 'running', role: 'leader', isSecondary: false, leader: memberId },
      ...{ term: group.status().member.term, members: [{ id: memberId, kind: 'voter' }], sinceLeaderContact: 0 },
    },
  ]);
  expect(node.listOpenGroups().map((each) => each.id)).toEqual([id, other.id]);
  host.close();
  expect(node.listOpenGroups().map((each) => each.id)).toEqual([other.id]);
  other.close();
});

test('the example for a server starts one', async () => {
  await expect((await run<{ close(): Promise<void> }>('createServer', 'flotilla')).close()).resolves.toBeUndefined();
});
