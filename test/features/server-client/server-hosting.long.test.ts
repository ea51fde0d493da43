/** When a page repeats a registration that its server has accepted. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { noInviteKey } from '../../../src/features/access-control/keys/invite-key.ts';
import { makeServerKey, openFromPage } from '../../../src/features/server-client/server-public-key.ts';
import { decodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { Browsers, isRunning, sayings } from '../access-control/browsers.ts';

/** Starts an HTTP server that accepts every registration, and collects the registered links. */
async function acceptingServer(): Promise<{ readonly address: string; readonly links: string[] }> {
  const key = await makeServerKey();
  const links: string[] = [];
  const http = createServer((request, response) => {
    void buffer(request)
      .then(async (body) => links.push(new TextDecoder().decode(await openFromPage(key, body))))
      .then(
        () => response.writeHead(204).end(),
        () => response.destroy(),
      );
  });
  onTestFinished(() => void http.close());
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  const { port } = http.address() as AddressInfo;
  return { address: signalingOf(`ws://127.0.0.1:${port}/sync#${key.publicKey}`), links };
}

test.each([
  ['has no quorum', false],
  ['has a stale store', true],
])('an owner that %s registers again with an invite once it has caught up', async (_, isCopy) => {
  const browsers = new Browsers();
  const { address, links } = await acceptingServer();
  const fixed = { autopilot: false } as const;
  const open = async (number: number, invite: string) =>
    browsers.opened((await browsers.browser(number)).join(sayings, invite, fixed));
  const owner = await browsers.opened((await browsers.browser(0)).create(sayings, address, fixed));
  await browsers.until(() => links.length > 0, 'the first registration');
  const server = await browsers.opened((await browsers.browser(9)).join(statelessMachine, links[0] ?? ''));
  const { invite } = owner;
  const editors = [await open(1, invite), await open(2, invite)];
  await browsers.until(() => editors.every(isRunning) && browsers.sharePrivateTopic(0, 1, 2), 'all to join');
  for (const { memberId } of editors) await browsers.outcome(owner.members.promote(memberId));
  // The two editors must be a majority without the server, which becomes a voter by itself.
  await browsers.until(() => owner.members.list.every(({ kind }) => kind === 'voter'), 'the server to vote');
  await browsers.outcome(owner.members.demote(server.memberId));
  await browsers.outcome(owner.propose('before'));
  await browsers.until(() => editors.every(({ state }) => state.length === 1), 'replication');
  for (const group of [owner, ...editors, server]) group.close();

  await browsers.databases[0]?.updateGroup(owner.id, { isCopy });
  links.length = 0;
  await open(0, invite);
  await browsers.until(() => links.length > 0, 'the registration without a quorum');
  const keyed = (): string[] => links.filter((link) => decodeInvite(link).key !== noInviteKey);
  expect(keyed()).toEqual([]);

  for (const number of [1, 2]) await open(number, invite);
  await browsers.until(() => keyed().length > 0, 'a registration with an invite');
  // The server has lost its device key, so only an invite admits it.
  const replacement = await browsers.opened((await browsers.browser(8)).join(statelessMachine, keyed()[0] ?? ''));
  await browsers.until(() => replacement.status().phase === 'running', 'the server to join');
});

test('a page with a quorum registers again if the server does not join', async () => {
  const browsers = new Browsers();
  const { address, links } = await acceptingServer();
  await browsers.opened((await browsers.browser(0)).create(sayings, address));
  await browsers.until(() => links.length > 2, 'further registrations');
  expect(new Set(links).size).toBe(1);
});
