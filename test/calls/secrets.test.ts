/** Diagnostic output ends up in logs and bug reports, so it contains no secret. */
import { inspect } from 'node:util';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import * as flotilla from '../../src/index.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { sayings } from '../features/access-control/browsers.ts';
import { openPage } from './page.ts';

beforeEach(openPage);

const common = { machine: sayings, iceServers: [], webrtc: 'bare', tabLinks: false } as const;
const token = 'the-access-token';
const textOf = (value: unknown): string =>
  inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null, getters: true });

test('no report on an access-controlled group contains a key, a secret or the signaling token', async () => {
  const server = await createSignalingServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  const group = await flotilla.createGroup({ ...common, signaling: `${server.url}?access_token=${token}` });
  onTestFinished(() => group.close());
  const traces: unknown[] = [];
  group.on('trace', (event) => void traces.push(event));
  await group.propose('x');
  await group.invites.create({ role: 'owner' });

  const [report] = await flotilla.inspectStorage();
  if (report === undefined) throw new Error('the group is not stored');
  const database = await IndexedDbDatabase.open(report.database);
  onTestFinished(() => database.close());
  await expect.poll(async () => (await database.group(group.id))?.keys?.secrets.length).toBeGreaterThan(0);
  const { access = '', keys } = (await database.group(group.id)) ?? {};
  expect(keys?.made.length).toBeGreaterThan(0);
  expect(traces).not.toEqual([]);

  const file = await flotilla.exportStore(report.database, group.id);
  const outputs = [
    await flotilla.inspectStorage(),
    await flotilla.inspectStoreFile(file),
    await flotilla.listGroups(),
    await group.diagnose(),
    group.status(),
    group.metrics(),
    traces,
  ];
  const secrets = [access, token, ...(keys?.secrets ?? []), ...(keys?.made ?? []).map(({ key }) => key)];
  for (const output of outputs) expect(secrets.filter((secret) => textOf(output).includes(secret))).toEqual([]);
  expect(report.record).toMatchObject({ group: group.id, machine: 'sayings', signaling: server.url });
});

test('the error for an invalid argument repeats neither a token nor an invite', async () => {
  const server = `ws://127.0.0.1:1?access_token=${token}`;
  await expect(flotilla.createGroup({ ...common, server })).rejects.toThrow('"ws://127.0.0.1:1?access_token=..."');
  const group = await flotilla.createGroup(common);
  onTestFinished(() => group.close());
  await expect(flotilla.forgetGroup(group.invite as flotilla.GroupId)).rejects.toThrow('"#flotilla=..."');
});
