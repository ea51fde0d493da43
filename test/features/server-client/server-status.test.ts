/** `status().server` in the tabs of one browser, with a log-only member as the server. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { featuresWith } from '../../../src/features/feature-set.ts';
import { optionalCode } from '../../../src/features/index.ts';
import { makeServerKey } from '../../../src/features/server-client/server-public-key.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, Tabs } from '../../host/tabs.ts';
import { collectWarnings } from '../../warnings.ts';

/** Starts an HTTP server that responds to every registration with `status`, and returns its signaling address. */
async function serverAddress(status = 204, body?: object): Promise<string> {
  const http = createServer((_request, response) => void response.writeHead(status).end(JSON.stringify(body)));
  onTestFinished(() => void http.close());
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  const { publicKey } = await makeServerKey();
  return signalingOf(`ws://127.0.0.1:${(http.address() as AddressInfo).port}/sync#${publicKey}`);
}

const isHosted = (group: List): boolean => group.status().server?.isHosted === true;

test('a secondary tab reports the group as kept exactly when the primary tab does', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const fixed = { autopilot: false } as const;
  const primary = await tabs.opened(browser.open(0).create(list, await serverAddress(), fixed));
  const secondary = await tabs.outcome(browser.open(1).join(list, primary.invite, fixed));
  const server = await tabs.opened(tabs.open(1).join(statelessMachine, primary.invite));
  await tabs.until(() => primary.members.list.length === 2, 'the server to join');
  await tabs.outcome(primary.members.promote(server.memberId));
  expect([isHosted(primary), isHosted(secondary)]).toEqual([false, false]);
  await tabs.outcome(primary.members.transferLeadership(server.memberId));
  await tabs.until(() => isHosted(primary), 'the primary tab to report the server');
  await tabs.until(() => isHosted(secondary), 'the secondary tab to report the server');

  // With three voters, the server cannot commit without a browser.
  const other = await tabs.opened(tabs.open(2).join(list, primary.invite, fixed));
  await tabs.until(() => primary.members.list.length === 3, 'another browser to join');
  await tabs.outcome(primary.members.promote(other.memberId));
  await tabs.until(() => !isHosted(primary) && !isHosted(secondary), 'both tabs to report the dependence on a browser');
  expect(secondary.status().member.leader).toBe(server.memberId);
});

test('a group does not open without the code for its server, and a later call loads it', async () => {
  const failure = new Error('the download failed');
  const downloads = [() => Promise.reject(failure)];
  const features = featuresWith({ ...optionalCode, server: () => downloads.shift()?.() ?? optionalCode.server() });
  const tabs = new Tabs();
  const { invite } = await tabs.opened(tabs.open(0).create(list, await serverAddress()));
  const host = new TestBrowser(tabs, 1).open(0, { features });
  await expect(tabs.opened(host.join(list, invite))).rejects.toBe(failure);
  const group = await tabs.opened(host.join(list, invite));
  expect(group.status().server).toBeDefined();
});

test('a page registers a group that is led by a log-only member other than the server', async () => {
  const tabs = new Tabs();
  const fixed = { autopilot: false } as const;
  const first = await tabs.opened(tabs.open(0).create(list, await serverAddress(403), fixed));
  const logOnly = await tabs.opened(tabs.open(1).join(statelessMachine, first.invite));
  await tabs.until(() => first.members.list.length === 2, 'the log-only member to join');
  await tabs.outcome(first.members.promote(logOnly.memberId));
  await tabs.outcome(first.members.transferLeadership(logOnly.memberId));
  const second = await tabs.opened(tabs.open(2).join(list, first.invite, fixed));
  await tabs.until(() => second.status().server?.problem?.includes('403') === true, 'the refusal to be reported');
  await tabs.until(() => second.status().noLeader === null, 'a quorum');
  expect(second.status().problem).toContain('403');
});

// The messages of released servers, shortened.
test.each([
  ['full', 'this server cannot store the group now: its log has the reason', 'at the moment', null],
  ['too-many-groups', 'this server hosts up to 2 groups per token', 'no room', null],
  ['address-full', 'this IP address has reached maxDailyRequestsPerAddress', 'daily limit', null],
  ['future', 'ask the operator for --future', 'HTTP status 503', null],
  ['recovering', 'the server has lost or deleted its copy, and is recovering the group', 'is recovering', null],
  ['recovering', 'its copy was cloned or rolled back, and its operator has to recover it', 'may restore', 'lost'],
  ['recovering', 'it has lost its data or was replaced, and the group needs a recovery', 'may restore', 'lost'],
  ['invalid', "the invite was not sealed for this server: check the key in the server's address", 'restore', 'lost'],
  ['deleted', 'its operator has deleted the group', 'has deleted', 'deleted'],
])('a page of a moved server explains the refusal %s: %s', async (code, message, words, loss) => {
  const warnings = collectWarnings();
  const tabs = new Tabs();
  const fixed = { autopilot: false } as const;
  const host = tabs.open(0);
  const created = await tabs.opened(host.create(list, await serverAddress(503, { code, message }), fixed));
  const server = await tabs.opened(tabs.open(1).join(statelessMachine, created.invite));
  await tabs.until(() => created.members.list.length === 2, 'the server to join');
  await tabs.outcome(created.members.promote(server.memberId));
  await tabs.outcome(created.members.transferLeadership(server.memberId));
  await tabs.until(() => Boolean(created.status().server?.problem), 'the refusal');
  expect([created.status().problem, created.serverLoss]).toEqual([expect.stringContaining(words), null]);
  for (const group of [created, server]) group.close();

  await tabs.databases[0]?.updateGroup(created.id, { formerAddresses: [1] });
  const page = await tabs.opened(host.join(list, created.invite, fixed));
  await tabs.until(() => page.status().cause?.kind === 'not-hosted', 'the refusal');
  const status = page.status();
  expect(status.server).toEqual({
    isHosted: false,
    problem: expect.stringContaining(message) as unknown,
  });
  expect([status.noLeader, page.serverLoss]).toEqual([status.problem, loss]);
  expect(status.problem).toContain(words);
  expect(status.problem).not.toMatch(/--|max[A-Z]|operator|recovery|log|key|token/);

  // Only a page whose server is another one advises a recovery.
  await tabs.pass(16_000);
  expect(warnings.filter((text) => text.includes('not at its address'))).toHaveLength(
    Number(/replaced|sealed/.test(message)),
  );
});
