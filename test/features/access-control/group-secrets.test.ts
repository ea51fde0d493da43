/** Which rotating secrets a member creates, stores and sends, and to whom (P10, P11). */
import { assert, expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../src/core/configuration.ts';
import type { AdmittedLink } from '../../../src/host/group-links.ts';
import { GroupSecrets } from '../../../src/features/access-control/group-secrets.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import type { GroupSecret } from '../../../src/identity/stored-keys.ts';
import { nameOf, newGroupSecret } from '../../../src/features/access-control/keys/group-secret.ts';
import { type GroupId, type HostId, memberId, type PersonId } from '../../../src/ids.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import type { ReadOutcome } from '../../../src/member/reads.ts';
import { tableOf } from '../../../src/features/access-control/member/access-policy.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const group = 'G'.repeat(22) as GroupId;
const at = { index: 1, time: 0, wallTime: 0 };
const owner = { id: 'owner' as PersonId, role: 'owner' };
const polling = { interval: 5, timeout: 30_000 };

/** Creates the `GroupSecrets` of the owner, with the committed secret and links to a listed and an unlisted browser. */
async function start(role: 'leader' | 'follower') {
  const table = new AccessTable();
  const devices = ['owner', 'listed'].map((device) => ({ device: device as HostId, role: 'owner' }));
  table.enable({ users: devices, invites: [] }, at);
  const committed = newGroupSecret(randomBytes);
  table.act({ kind: 'secret', name: await nameOf(group, committed) }, owner, at);
  const links = ['listed', 'unlisted'].map(
    (host) => ({ link: {}, admission: { member: memberId(host as HostId, 'a') } }) as AdmittedLink,
  );
  const sent: unknown[] = [];
  const saved: (readonly GroupSecret[])[] = [];
  const id = memberId('owner' as HostId, 'a');
  const configuration = bootstrapConfiguration([id]);
  const read = (done: (outcome: ReadOutcome) => void): (() => void) => {
    done({ kind: 'ready', index: 1 });
    return () => undefined;
  };
  const clock = new VirtualClock();
  const save = vi.fn((all: readonly GroupSecret[]) => Promise.resolve(void saved.push(all)));
  const secrets = new GroupSecrets({
    group,
    clock,
    random: randomBytes,
    member: () => ({ id, role, configuration, isEmpty: false, hasQuorum: true, halted: null, time: 0, read }),
    table: () => table,
    act: (operation) => Promise.resolve(table.act(operation, owner, at)),
    linked: () => links,
    send: (to, given) => sent.push([links.find(({ link }) => link === to)?.admission.member, given]) > 0,
    recoveredAt: () => null,
    save,
    rendezvousChanged: () => undefined,
  });
  await secrets.restore([committed]);
  return { table, secrets, committed, sent, saved, save, clock };
}

test('sends only committed secrets, and only to listed browsers', async () => {
  const { secrets, committed, sent } = await start('follower');
  await secrets.received([newGroupSecret(randomBytes)]);
  secrets.reconcile();
  expect(sent).toEqual([['listed.a', [committed]]]);
});

test('stores a limited number of secrets that the log has not named, and keeps the committed one', async () => {
  const { secrets, committed, saved } = await start('follower');
  const unnamed = Array.from({ length: 20 }, () => newGroupSecret(randomBytes));
  await secrets.received(unnamed);
  expect(saved).toEqual([[committed, ...unnamed.slice(-8)]]);
});

test('the leader stores and commits a new secret after a removal', async () => {
  const { table, secrets, saved } = await start('leader');
  table.act({ kind: 'remove', user: 'listed' as PersonId }, owner, at);
  secrets.reconcile();
  await expect.poll(() => table.secrets, polling).toHaveLength(2);
  expect(await Promise.all(saved.flat().map((secret) => nameOf(group, secret)))).toEqual(table.secrets);
});

test('retries a failed rotation by a timer, even if the failure itself is reported as a change', async () => {
  const { table, secrets, save, clock } = await start('leader');
  const timers = vi.spyOn(clock, 'after');
  save.mockImplementationOnce(() => {
    secrets.reconcile();
    return Promise.reject(new Error('the disk is full'));
  });
  table.act({ kind: 'remove', user: 'listed' as PersonId }, owner, at);
  secrets.reconcile();
  await expect.poll(() => timers.mock.calls.length + save.mock.calls.length, polling).toBe(2);
  expect(save).toHaveBeenCalledOnce();
  clock.pass(1000);
  await expect.poll(() => table.secrets, polling).toHaveLength(2);
});

test('a second tab that leads before it has replayed its log takes over, and keeps the secret', async () => {
  const machine = defineMachine({
    name: 'list',
    initial: [] as readonly string[],
    may: 'editor',
    apply: (list, item: string) => ({ state: [...list, item], result: null }),
  });
  const cluster = await openCluster({ machine, members: 2, tabs: 2 });
  const [first, second] = cluster.members;
  assert(first && second);
  await first.propose('milk');
  await cluster.advance(4000);
  await first.close();
  await cluster.advance(3000);
  await second.propose('eggs');
  expect(second.group.state).toEqual(['milk', 'eggs']);
  expect(tableOf(second.group.control.replica().member)?.secrets).toHaveLength(1);
  await cluster.close();
});
