/** How `ServerHosting` reacts to single events, once the server has accepted the group. */
import { expect, test, vi } from 'vitest';
import { replacedServer } from '../../../src/features/server-client/hosting-refusal.ts';
import { ServerHosting } from '../../../src/features/server-client/server-hosting.ts';
import type { HostingStatus } from '../../../src/group/status.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';
import { memberId } from '../../../src/ids.ts';
import { anyVersion } from '../../../src/machine/log/log-command.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';
import { hostId } from '../../host/tabs.ts';

const memberOf = (host: number) => memberId(hostId(host), 'A'.repeat(11));
const [server, former, page] = [memberOf(1), memberOf(2), memberOf(3)];
const hosted: HostingStatus = { isHosted: true, problem: null };
const serverLink = { link: { isServerLink: true }, admission: { member: server, machineVersion: anyVersion } };
const usual = { hasQuorum: true, voters: [server], connected: [server], links: [serverLink], cause: 'loading' };

async function start(given: Partial<typeof usual> = {}, answer = hosted) {
  const { hasQuorum, voters, connected, links, cause } = { ...usual, ...given };
  const clock = new VirtualClock();
  const peers = { isConnected: (id: typeof server) => connected.includes(id) };
  const member = { hasQuorum, configuration: { voters }, components: { peers }, status: () => ({ leader: null }) };
  const attachment = { isAttached: true, signaling: { signaling: 'connected' }, connections: { links } };
  const context = {
    attachment,
    platform: { clock },
    replicas: { networked: { member, lastSeen: { wasServer: (id: string) => id !== page } }, isStopped: () => false },
    group: {
      status: () => ({ quorum: { reached: hasQuorum }, cause: { kind: cause } }),
      control: { changed: () => undefined },
    },
  };
  const invites = { forServer: vi.fn(() => Promise.resolve(answer)), isOutdated: false, awaitsBrowsers: false };
  const hosting = new ServerHosting(context as unknown as FeatureContext, '', invites, { isHibernating: false });
  hosting.onSignalingChanged();
  await new Promise(setImmediate);
  hosting.onPeerConnected();
  invites.forServer.mockClear();
  return { hosting, clock, attachment, invites, registrations: () => invites.forServer.mock.calls.length };
}

test.each<[string, Partial<typeof usual>, HostingStatus]>([
  ['waits for the vote of another server', { voters: [former] }, replacedServer],
  ['has a quorum without that server', { voters: [former], hasQuorum: true }, hosted],
  ['is connected to that server', { voters: [former], connected: [former] }, hosted],
  ['has both servers as voters', { voters: [former, server] }, hosted],
  ['waits for a page', { voters: [page] }, hosted],
  ['has no link to a server', { voters: [former], links: [] }, hosted],
])('reports whether the server was replaced for a group that %s', async (_, facts, expected) => {
  const { hosting } = await start({ hasQuorum: false, ...facts });
  expect(hosting.status().server).toEqual(expected);
});

test.each<[string, Partial<typeof usual>, number]>([
  ['is linked to the server', {}, 0],
  ['has a quorum without the server', { links: [] }, 1],
  ['waits for other pages', { hasQuorum: false }, 0],
  ['cannot reach the server', { hasQuorum: false, cause: 'server-unreachable' }, 1],
  ['is not admitted', { hasQuorum: false, cause: 'not-admitted' }, 1],
])('decides after 5 s whether to repeat the registration of a group that %s', async (_, facts, expected) => {
  const { clock, registrations } = await start(facts);
  clock.pass(5000);
  expect(registrations()).toBe(expected);
});

test('registers again when the link to the server closes, but not when a page connects', async () => {
  const { hosting, attachment, registrations } = await start();
  hosting.onPeerConnected();
  hosting.onSignalingChanged();
  expect(registrations()).toBe(0);
  attachment.connections.links = [];
  hosting.onPeerDisconnected();
  expect(registrations()).toBe(1);
});

test('registers at once with a better invite, and with new options after a refusal', async () => {
  const { hosting, invites, registrations } = await start({ links: [] }, replacedServer);
  hosting.onMemberChanged();
  expect(registrations()).toBe(0);
  invites.isOutdated = true;
  hosting.onMemberChanged();
  hosting.onOptionsMerged();
  expect(registrations()).toBe(2);
});

test('after a reconnect, gives the server 5 s to link before it registers again', async () => {
  const { hosting, attachment, clock, registrations } = await start({ links: [], hasQuorum: false });
  for (const signaling of ['disconnected', 'connected']) {
    attachment.signaling.signaling = signaling;
    hosting.onSignalingChanged();
  }
  expect(registrations()).toBe(0);
  clock.pass(5000);
  expect(registrations()).toBe(1);
});

test('does not register while it is paused, and does when it resumes', async () => {
  const { hosting, clock, registrations } = await start({ links: [] });
  hosting.pause();
  clock.pass(60_000);
  expect(registrations()).toBe(0);
  hosting.resume();
  expect(registrations()).toBe(1);
});
