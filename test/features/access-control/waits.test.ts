/**
 * The calls of `AccessControl` that wait for a condition. They observe a real member of a simulated group, but have a
 * clock of their own that stands still, so that only an event can wake them.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { AccessControl } from '../../../src/features/access-control/access-control.ts';
import { ChangeSignal } from '../../../src/features/access-control/change-signal.ts';
import type { GroupReplica } from '../../../src/host/group-replica.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import { deriveCredentials, fullAccess } from '../../../src/identity/derived-keys.ts';
import { hostSigner } from '../../../src/identity/host-keys.ts';
import type { GroupRoom } from '../../../src/identity/group-room.ts';
import type { GroupId } from '../../../src/ids.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { CountingClock } from '../../counting-clock.ts';
import { Browsers, isRunning } from './browsers.ts';

const room: GroupRoom = { id: 'RRRRRRRRRRRRRRRRRRRRRQ' as GroupId, access: fullAccess(randomBytes(32)), changes: 0 };

/** Returns a view of `target` in which the current properties of `shown` replace those of the same name. */
const overlay = <Target extends object>(target: Target, shown: Record<string | symbol, unknown>): Target =>
  new Proxy(target, {
    get: (_, name) => {
      const value: unknown = name in shown ? shown[name] : Reflect.get(target, name);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });

/** Stands in for `AccessPolicy.signing` while signatures are being verified. */
const verifying = { tableAtLogEnd: () => null };

/** Creates a second `AccessControl` for a browser. `shown` overrides what it sees of the member's `AccessPolicy`. */
async function observe(browsers: Browsers, number: number) {
  const database = browsers.databases[number] ?? expect.fail();
  const real = browsers.replicaOf(number);
  const { record } = real;
  const shown: Record<string | symbol, unknown> = {};
  const member = overlay(real.member, { policy: overlay(real.member.policy, shown) });
  const clock = new CountingClock();
  const replica = Object.create(real, { member: { value: member } }) as GroupReplica;
  const access = new AccessControl({
    features: () => [],
    record,
    credentials: await deriveCredentials(record.group, record.access),
    platform: { database, clock, fillRandom: (bytes) => bytes.set(randomBytes(bytes.length)) },
    connector: { host: database.host, rendezvousChanged: () => undefined },
    browser: await hostSigner(database),
    hasMay: true,
    firstInvites: [],
    generation: () => [],
    replicas: () => ({ visible: replica, networked: replica }),
  });
  await access.restore();
  return { access, clock, shown };
}

/** Returns a function that tells whether `promise` has resolved. */
function track(promise: Promise<unknown>): () => boolean {
  let isDone = false;
  void promise.then(() => (isDone = true));
  return () => isDone;
}

test("an editor's wait for a room invite ends when the owner's invite is applied", async () => {
  const browsers = new Browsers();
  const [owner = expect.fail()] = await browsers.users(2);
  const atOwner = await observe(browsers, 0);
  const atEditor = await observe(browsers, 1);
  const waiting = atEditor.access.roomInvites.keyOf(room);
  const isDone = track(waiting);
  await browsers.outcome(owner.propose('no invite yet'));
  expect([isDone(), atEditor.clock.timers]).toEqual([false, 0]);
  const key = await browsers.outcome(atOwner.access.roomInvites.keyOf(room));
  await browsers.until(() => browsers.memberOf(1).appliedIndex >= browsers.memberOf(0).appliedIndex, 'replication');
  atEditor.access.reconcile();
  expect(await waiting).toEqual(key);
});

test('the wait for a known server ends when it connects, without creating another invite', async () => {
  const browsers = new Browsers();
  const owner = await browsers.create();
  const invite = await browsers.outcome(owner.invites.create({ role: 'server', uses: 1 }));
  const host = await browsers.browser(1);
  const server = await browsers.opened(host.join(statelessMachine, invite));
  await browsers.until(() => server.status().phase === 'running', 'the server to join');
  server.close();
  await browsers.until(() => owner.status().link.connected.length === 0, 'the server to disconnect');
  const { access, clock } = await observe(browsers, 0);
  const waiting = access.serverInvite.forServer();
  await vi.waitFor(() => expect(clock.timers).toBe(1), { timeout: 30_000 });
  await browsers.opened(host.join(statelessMachine, invite));
  await browsers.until(() => owner.status().link.connected.length === 1 && isRunning(owner), 'the server to return');
  access.reconcile();
  expect(await waiting).toEqual({ isHosted: true, problem: null });
});

test('the choice of a server invite continues when the table lists this browser', async () => {
  const browsers = new Browsers();
  await browsers.users(2);
  const { access, clock, shown } = await observe(browsers, 1);
  shown.table = null;
  const waiting = access.serverInvite.forServer();
  clock.pass(60_000);
  await browsers.outcome(Promise.resolve());
  expect(clock.timers).toBe(0);
  delete shown.table;
  access.reconcile();
  expect(await waiting).toMatchObject({ isHosted: false, problem: expect.stringContaining('an owner') as string });
});

test('a recovery check continues when the last signature is verified, although the member has not changed', async () => {
  const browsers = new Browsers();
  await browsers.users(2);
  const { access, clock, shown } = await observe(browsers, 1);
  shown.signing = verifying;
  const waiting = access.recovery.checkMayRecover();
  expect(clock.timers).toBe(0);
  const { keys } = access;
  const statement = Uint8Array.of(1);
  const proof = await new Promise<Uint8Array>((resolve) => keys.sign(statement, resolve));
  keys.check(proof.subarray(0, 32), proof.subarray(32), statement, () => delete shown.signing);
  await expect(waiting).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
});

test('closing ends every wait and leaves no timer', async () => {
  const browsers = new Browsers();
  const [owner = expect.fail()] = await browsers.users(2);
  const { access, clock, shown } = await observe(browsers, 1);
  Object.assign(shown, { table: null, signing: verifying });
  const waits = [access.recovery.checkMayRecover(), access.serverInvite.forServer(), access.roomInvites.keyOf(room)];
  const areDone = waits.map(track);
  await browsers.outcome(owner.propose('time passes'));
  expect(areDone.map((isDone) => isDone())).toEqual([false, false, false]);
  access.close();
  await Promise.all(waits);
  expect(clock.timers).toBe(0);
});

test("a peer's later list of rooms ends the wait for its earlier one, without a change of the group", async () => {
  const browsers = new Browsers();
  await browsers.create();
  const { access } = await observe(browsers, 0);
  const until = vi.spyOn(ChangeSignal.prototype, 'until');
  onTestFinished(() => until.mockRestore());
  const first = access.roomInvites.whenApplied([room], 'peer');
  await vi.waitFor(() => expect(until).toHaveBeenCalled(), { timeout: 30_000 });
  void access.roomInvites.whenApplied([room], 'peer');
  expect(await first).toBe(false);
});
