/** When a member asks for the seal, and what waits for it. `test/host/seals.long.test.ts` has whole groups. */
import { describe, expect, test, vi } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { encodeBounded } from '../../../src/machine/data/plain-data.ts';
import { RaftError } from '../../../src/errors.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { haltingPayload, strictLockout } from '../../../src/machine/log/disguises.ts';
import { encodePayload, maxVersion, type SessionId, versionOf } from '../../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import type { ProposalBatch } from '../../../src/member/commands/proposal-queue.ts';
import { SealRequests, type SealRequestsInit } from '../../../src/member/commands/seal-requests.ts';
import { unsignedCommands } from '../../../src/member/member-policy.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import { alice, callEntry } from '../../machine/log.ts';

/** Its result is whether the command has run sealed. */
const rules = {
  name: 'probe',
  initial: 0,
  apply: (state: number, _: null, { wallTime }: { readonly wallTime: number }) => ({
    state,
    result: Date.now() === wallTime,
  }),
};
const first = defineMachine(rules);
const second = defineMachine({
  ...rules,
  version: 2,
  previous: first,
  migrateCommand: () => null,
  revertCommand: () => null,
});

const command = encodePayload({ kind: 'command', version: 1, body: encodeBounded(null) });
const upgrade = encodePayload({ kind: 'upgrade', version: 2 });
const operation = encodePayload({ kind: 'access-control', version: 1, body: Uint8Array.of(0) });
const leader = 'leader' as NodeId;

/** A follower of a new group. The test decides what its leader does with a request. */
class Asker {
  readonly sent: ProposalBatch[] = [];
  readonly raft = {
    upstream: leader,
    appliedIndex: 0,
    appliedTerm: 1,
    contact: { term: 1 },
    configuration: { version: 0, readers: [] as NodeId[] },
    snapshotPoint: () => ({ term: this.raft.appliedTerm }),
  };
  readonly signing = {
    isActive: false,
    roles: unsignedCommands.roles,
    author: { role: 'owner' },
    sign: vi.fn(({ payloads }: ProposalBatch) => payloads),
  };
  readonly peers = { leadersVersionLimit: 1, link: {}, linkTo: () => this.peers.link, linked: [], departures: 0 };
  readonly policy = { revision: 0 };
  readonly machine: ReplicatedMachine<number, null, boolean>;
  readonly requests: SealRequests;
  /** When the requests wake the driver. */
  readonly timers = new Set<number>();
  pending: readonly Uint8Array[];
  now = 0;
  isReadOnly = false;
  hasDue = false;
  isLinked = true;

  constructor(pending: readonly Uint8Array[], definition: MachineDefinition<number, null, boolean> = first, more = {}) {
    this.pending = pending;
    this.machine = new ReplicatedMachine(definition);
    const list = () => this.pending.map((payload) => ({ payload }));
    this.requests = new SealRequests({
      id: alice,
      raft: this.raft,
      clock: {
        now: () => this.now,
        after: (ms: number) => {
          const at = this.now + ms;
          this.timers.add(at);
          return () => this.timers.delete(at);
        },
      },
      random: seededRandom(1),
      machine: this.machine,
      peers: this.peers,
      proposals: {
        get pending() {
          return list().length;
        },
        get list() {
          return list();
        },
        upgrades: { first: () => list().find(({ payload }) => payload === upgrade) },
      },
      signing: this.signing,
      policy: this.policy,
      isReadOnly: () => this.isReadOnly,
      hasDue: () => this.hasDue,
      region: () => ({}),
      wake: () => undefined,
      ...more,
    } as unknown as SealRequestsInit);
  }

  /** Lets `ms` pass, and returns whether the proposals may be sent, and the number of requests so far. */
  step(ms = 0): [mayFollow: boolean, requests: number] {
    this.now += ms;
    const mayFollow = this.requests.send((batch) => this.isLinked && this.sent.push(batch) > 0);
    return [mayFollow, this.sent.length];
  }

  apply(payload: Uint8Array, versionLimit = 1, session = 'user@0' as SessionId): this {
    const sequence = this.machine.lastOf(session) + 1;
    this.machine.apply(callEntry(payload, { index: ++this.raft.appliedIndex, session, sequence, versionLimit }));
    return this;
  }

  /** Applies the first `count` entries of the last request. A lockout that keeps the ordinary limit is rejected. */
  answer(lockoutLimit = maxVersion, count = 2, strictLimit = lockoutLimit): this {
    const limitOf = (payload: Uint8Array): number => {
      if (payload === haltingPayload) return lockoutLimit;
      return versionOf(payload) === maxVersion ? strictLimit : 1;
    };
    const { session, payloads } = this.sent.at(-1) ?? expect.fail('nothing was sent');
    for (const payload of payloads.slice(0, count)) this.apply(payload, limitOf(payload), session);
    return this;
  }

  /** Sets the first version, as the leader does before a lockout. */
  start(): this {
    return this.apply(encodePayload({ kind: 'upgrade', version: 1 }), 1, 'version-1-0@0' as SessionId);
  }
}

/** A member of a group that has run a command unsealed. */
const unsealed = (pending: readonly Uint8Array[], definition = first): Asker =>
  new Asker(pending, definition).apply(command);

describe('C35 in a new group', () => {
  test("a follower's first command runs sealed although its request for the seal is lost", async () => {
    const tabs = new Tabs();
    const options = { autopilot: false };
    const founder = await tabs.opened(tabs.open(0).create(first, signalingUrl, options));
    const follower = await tabs.outcome(tabs.open(1).join(first, founder.invite, options));
    await tabs.outcome(follower.barrier());
    const { member } = founder.control.replica();
    const receive = member.receive.bind(member);
    const spy = vi.spyOn(member, 'receive').mockImplementation((message) => {
      if (message.kind === 'Propose') spy.mockRestore();
      else receive(message);
    });
    expect(await tabs.outcome(follower.propose(null))).toBe(true);
  });

  test("a follower's commands wait until it has applied the seal, and it asks again meanwhile", () => {
    const asker = new Asker([command]).start();
    expect([asker.step(), asker.step(), asker.timers.size]).toEqual([[false, 1], [false, 1], 1]);
    expect([asker.step(2000), asker.timers.size]).toEqual([[false, 2], 1]);
    expect(asker.signing.sign).toHaveBeenCalledOnce();
    expect(asker.answer().step(2000)).toEqual([true, 2]);
  });

  test("a leader's commands follow the seal that it has appended, unless that is lost", () => {
    const asker = new Asker([command]).start();
    asker.raft.upstream = alice;
    asker.isLinked = false;
    expect(asker.step()).toEqual([false, 0]);
    asker.isLinked = true;
    expect([asker.step(2000), asker.step(2000), asker.timers.size]).toEqual([[true, 1], [true, 1], 0]);
    expect(asker.answer(1).step()).toEqual([false, 1]);
    expect(asker.step(30_000)).toEqual([true, 2]);
    asker.raft.contact = { term: 2 };
    expect(asker.step()).toEqual([false, 2]);
  });

  test.each<[string, (asker: Asker) => unknown, [boolean, number]]>([
    ['nothing to send', () => undefined, [true, 0]],
    ['an upgrade', (asker) => (asker.pending = [upgrade]), [false, 1]],
    ['an operation', (asker) => (asker.pending = [operation]), [true, 1]],
    ['a scheduled command', (asker) => (asker.hasDue = true), [false, 1]],
    ['roles', ({ signing }) => (signing.isActive = true), [true, 1]],
  ])('a member with %s asks and waits only if it must', (_, change, expected) => {
    const asker = new Asker([]);
    change(asker);
    expect(asker.step()).toEqual(expected);
  });

  test.each<[string, (asker: Asker) => unknown]>([
    ['a read-only link', (asker) => (asker.isReadOnly = true)],
    ['a reader', ({ raft }) => raft.configuration.readers.push(alice)],
    ['an editor', ({ signing }) => Object.assign(signing, { isActive: true, author: { role: 'editor' } })],
  ])('%s neither asks nor waits, and may not upgrade', (_, change) => {
    const asker = new Asker([command]);
    change(asker);
    expect([asker.step(), asker.requests.expected]).toEqual([[true, 0], { seal: null, entries: 0 }]);
    expect([asker.requests.needsOwner, asker.requests.prepareUpgrade(upgrade)]).toMatchObject([
      false,
      { code: 'NOT_ALLOWED' },
    ]);
  });

  test('a member without a region seals nothing', () => {
    const asker = new Asker([command], first, { region: undefined });
    expect([asker.step(), asker.requests.expected.seal]).toEqual([[true, 0], null]);
    expect(asker.requests.prepareUpgrade(upgrade)).toBe(upgrade);
  });

  test('a member without rules seals nothing', () => {
    const asker = new Asker([command], first, { machine: new ReplicatedMachine(statelessMachine) });
    expect(asker.step()).toEqual([true, 0]);
  });

  test("after a restore, an editor's commands wait for an owner, and a reader needs none", () => {
    const asker = new Asker([command]);
    asker.machine.sealing.upgraded(null, true);
    Object.assign(asker.signing, { isActive: true, author: { role: 'editor' } });
    expect([asker.step(), asker.requests.needsOwner]).toEqual([[false, 0], true]);
    asker.isReadOnly = true;
    expect(asker.requests.needsOwner).toBe(false);
  });

  test('a request that was applied whole without sealing the group is replaced', () => {
    const asker = new Asker([command]).start();
    asker.step();
    const { session } = asker.sent[0] ?? expect.fail();
    asker.answer(maxVersion, 1).apply(encodePayload({ kind: 'upgrade', version: 1 }), 1, session);
    expect([asker.step(2000), asker.step(2000)]).toEqual([
      [false, 1],
      [false, 2],
    ]);
    expect(asker.sent[1]?.session).not.toBe(session);
  });

  test('C45 a leader that rejects the strict lockout is asked without it, and the next leader with it', () => {
    const asker = new Asker([command]).start();
    const isStrict = (): boolean => asker.requests.expected.seal?.strictSince !== null;
    asker.step();
    expect([asker.answer(maxVersion, 2, 1).step(), asker.step(), isStrict()]).toEqual([[false, 1], [false, 2], false]);
    expect(asker.sent[1]?.payloads.map(versionOf)).toEqual([maxVersion, 1]);
    asker.raft.contact = { term: ++asker.raft.appliedTerm };
    expect([asker.step(), isStrict()]).toEqual([[false, 3], true]);
    expect(asker.answer().machine.seal?.strictSince).toBe(asker.raft.appliedIndex);
  });

  test('even an operation waits while the request is being signed', () => {
    const asker = new Asker([operation]);
    asker.signing.sign.mockReturnValueOnce([haltingPayload]);
    expect([asker.step(), asker.step()]).toEqual([
      [false, 0],
      [true, 1],
    ]);
  });

  test('predictions use the seal that is then proposed, after the entries that it still takes', () => {
    const asker = new Asker([command]);
    const { requests } = asker;
    const { seal, entries } = requests.expected;
    expect([entries, asker.start().requests.expected.entries, requests.needsOwner]).toEqual([3, 2, false]);
    asker.step();
    expect(asker.answer(maxVersion, 1).requests.expected.entries).toBe(1);
    expect(requests.expected.seal).toBe(seal);
    const { session, payloads } = asker.sent[0] ?? expect.fail();
    asker.apply(payloads[1] ?? expect.fail(), maxVersion, session);
    expect(requests.expected).toMatchObject({ entries: 0, seal: { seed: seal?.seed } });
  });

  test.each([
    [1, 1],
    [0, 2],
  ])("with the leader's limit %i, the seal is for version %i", (leadersVersionLimit, version) => {
    const asker = new Asker([command], second);
    asker.peers.leadersVersionLimit = leadersVersionLimit;
    expect(asker.requests.expected.seal?.version).toBe(version);
  });

  test.each<[string, (asker: Asker) => unknown]>([
    ['link', ({ peers }) => (peers.link = {})],
    ['term', ({ raft }) => (raft.contact = { term: ++raft.appliedTerm })],
    ['change of the permissions', ({ policy }) => policy.revision++],
  ])('a new %s repeats the request at once', (_, change) => {
    const asker = new Asker([command]);
    asker.step();
    change(asker);
    expect(asker.step()).toEqual([false, 2]);
  });

  test('an expired session is replaced', () => {
    const asker = new Asker([command]);
    asker.step();
    vi.spyOn(asker.start().machine, 'isForgotten').mockReturnValueOnce(true);
    expect([asker.step(2000), asker.step(2000)]).toEqual([
      [false, 1],
      [false, 2],
    ]);
    expect(asker.sent[1]?.session).not.toBe(asker.sent[0]?.session);
  });

  test('a stopped member leaves no timer', () => {
    const asker = new Asker([command]);
    asker.step();
    asker.requests.stop();
    expect([asker.timers.size, asker.step(2000), asker.timers.size]).toEqual([0, [false, 2], 0]);
  });
});

describe('C35 in a group with unsealed commands', () => {
  test('nothing waits, and the request is repeated only rarely, along with commands', () => {
    const asker = unsealed([]);
    expect([asker.step(), asker.step(30_000), asker.timers.size]).toEqual([[true, 1], [true, 1], 0]);
    asker.pending = [command];
    expect([asker.step(), asker.step(29_000), asker.step(1000)]).toEqual([
      [true, 2],
      [true, 2],
      [true, 3],
    ]);
    expect([asker.answer(1).step(), asker.step(29_000), asker.timers.size]).toEqual([[true, 3], [true, 3], 0]);
  });

  test('a change of the members repeats the request at once', () => {
    const asker = unsealed([]);
    asker.step();
    asker.peers.departures++;
    expect(asker.step()).toEqual([true, 2]);
  });

  test('a seal that follows an existing lockout is retried soon', () => {
    const asker = unsealed([]);
    asker.step();
    expect([asker.answer(maxVersion, 1).step(), asker.step(2000)]).toEqual([
      [true, 2],
      [true, 3],
    ]);
  });

  test('nobody asks once it is sealed, or without a region', () => {
    const asker = unsealed([command]);
    asker.step();
    expect([asker.answer().step(30_000), asker.step(30_000)]).toEqual([
      [true, 1],
      [true, 1],
    ]);
    expect(new Asker([command], first, { region: undefined }).apply(command).step()).toEqual([true, 0]);
  });

  test('a lockout that is rejected for another reason than its limit is retried soon', () => {
    const asker = unsealed([command]);
    asker.step();
    vi.spyOn(asker.machine, 'outcomeOf').mockReturnValueOnce({ index: 2, verdict: { kind: 'rejected', reason: 'no' } });
    expect([asker.step(), asker.step(2000)]).toEqual([
      [true, 1],
      [true, 2],
    ]);
  });

  test('an upgrade asks for no lockout while a migration has failed', () => {
    const asker = unsealed([upgrade], second);
    vi.spyOn(asker.machine, 'stateError', 'get').mockReturnValue(new RaftError('MIGRATION_FAILED', 'failed'));
    expect(asker.step()).toEqual([true, 0]);
  });

  test('an upgrade outlasts the session of its lockout, and names an older leader that rejects the next one', () => {
    const asker = unsealed([upgrade], second);
    asker.step();
    vi.spyOn(asker.machine, 'isForgotten').mockReturnValueOnce(true);
    expect([asker.step(), asker.requests.prepareUpgrade(upgrade)]).toEqual([[true, 1], null]);
    asker.step(2000);
    asker.answer(2).step();
    expect(asker.requests.prepareUpgrade(upgrade)).toHaveProperty('message', expect.stringContaining('older release'));
  });

  test('code that lacks the running version does not ask', () => {
    expect(unsealed([], defineMachine({ ...rules, version: 2 })).step()).toEqual([true, 0]);
  });

  test('an upgrade waits for a lockout, and then carries the seal, with the same bytes each time', () => {
    const asker = unsealed([upgrade], second);
    const { requests } = asker;
    asker.raft.upstream = alice;
    expect([asker.step(), asker.step(2000), requests.prepareUpgrade(upgrade)]).toEqual([[true, 1], [true, 2], null]);
    expect(asker.sent[1]?.payloads).toEqual([haltingPayload, strictLockout()]);
    expect([asker.answer().step(2000), asker.step(2000)]).toEqual([
      [true, 2],
      [true, 2],
    ]);
    const sealing = requests.prepareUpgrade(upgrade);
    expect(requests.prepareUpgrade(upgrade)).toBe(sealing);
    expect(asker.apply(sealing as Uint8Array, 2).machine.seal?.version).toBe(2);
  });

  test("P58 a visitor's restored upgrade that adds roles is refused, and asks for no lockout", () => {
    const asker = unsealed([upgrade], second);
    asker.signing.roles = { ...unsignedCommands.roles, areAddedBy: () => true };
    expect(asker.step()).toEqual([true, 0]);
    expect(asker.requests.prepareUpgrade(upgrade)).toMatchObject({ code: 'NOT_ALLOWED' });
  });

  test('a rejected lockout refuses the pending upgrade, but not the next one', () => {
    const asker = unsealed([upgrade], second);
    asker.step();
    expect([asker.answer(1).step(), asker.step(30_000)]).toEqual([
      [true, 1],
      [true, 1],
    ]);
    expect(asker.requests.prepareUpgrade(upgrade)).toHaveProperty('message', expect.stringContaining('only version 1'));
    asker.pending = [];
    asker.step();
    asker.answer(1).step();
    expect(asker.requests.prepareUpgrade(upgrade)).toBeNull();
  });
});

test('C35 the leader sets the first version before the lockout, and before no later entry', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(first, signalingUrl, { autopilot: false }));
  const { raft } = group.control.replica().member.components;
  async function entriesOf(call: () => Promise<unknown>): Promise<number> {
    await tabs.outcome(group.barrier());
    const before = raft.lastIndex;
    await tabs.outcome(call());
    return raft.lastIndex - before;
  }
  // The version, the lockout, the seal and the command.
  expect(await entriesOf(() => group.propose(null))).toBe(4);
  expect(await entriesOf(() => group.setMinDurableCopies(0))).toBe(1);
});

test('C35 the lockout waits if the log has no room for the first version, which it would otherwise set', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(first, signalingUrl, { autopilot: false }));
  const { raft, machine } = group.control.replica().member.components;
  await tabs.outcome(group.barrier());
  vi.spyOn(raft, 'propose').mockReturnValueOnce({ accepted: false, reason: 'too-much-uncommitted' });
  expect(await tabs.outcome(group.propose(null))).toBe(true);
  expect(machine.version).toBe(1);
});
