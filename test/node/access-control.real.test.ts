/** An access-controlled group of Node hosts, over real WebRTC connections and a real signaling server. */
import { afterAll, expect, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { openNodeHost } from '../../src/node/index.ts';
import type { PersonId } from '../../src/ids.ts';

interface Line {
  readonly by: PersonId;
  readonly text: string;
}

const page = defineMachine({
  name: 'page',
  initial: [] as readonly Line[],
  may: 'editor',
  apply: (lines: readonly Line[], text: string, { author: { id } }) => ({
    state: [...lines, { by: id, text }],
    result: lines.length,
  }),
});

type Page = Group<readonly Line[], string, number>;

const signaling = await createSignalingServer({ port: 0 });
const hosts: Host[] = [];
afterAll(async () => {
  for (const host of hosts) host.close();
  await signaling.close();
});

async function open(): Promise<Host> {
  const host = await openNodeHost({ storage: 'memory', iceServers: [] });
  hosts.push(host);
  return host;
}

async function join(invite: string): Promise<Page> {
  return (await open()).join(page, invite);
}

const idOf = async (group: Page): Promise<PersonId> => {
  await expect.poll(() => group.me?.id ?? null, { timeout: 30_000 }).not.toBeNull();
  return group.me?.id ?? ('' as PersonId);
};

test('users join by invite, are recorded as authors, link a device and are removed', async () => {
  const owner: Page = await (await open()).create(page, signaling.url);
  const ann = await idOf(owner);
  const guest = await join(owner.invite);
  const ben = await idOf(guest);
  expect(await guest.propose('hello')).toBe(0);
  expect(await owner.propose('welcome')).toBe(1);

  const phone = await join(await guest.users.linkDevice());
  expect(await idOf(phone)).toBe(ben);
  expect(await phone.propose('from my phone')).toBe(2);
  await expect
    .poll(() => owner.state)
    .toEqual([
      { by: ben, text: 'hello' },
      { by: ann, text: 'welcome' },
      { by: ben, text: 'from my phone' },
    ]);

  const { invite } = owner;
  expect((await owner.users.remove(ben)).length).toBeGreaterThan(0);
  for (const removed of [guest, phone]) {
    await expect.poll(() => removed.status().stopped?.code, { timeout: 30_000 }).toBe('REMOVED');
  }
  const late = await join(invite);
  await expect.poll(() => late.status().stopped?.code, { timeout: 30_000 }).toBe('INVITE_ENDED');
  expect(await owner.propose('alone again')).toBe(3);
});
