/** Which hosts and frames a `SecureLink` accepts. Uses real keys and secrets over in-memory links. */
import { beforeAll, describe, expect, test } from 'vitest';
import { encode } from '../../../src/encoding/msgpack.ts';
import type { Credentials } from '../../../src/identity/derived-keys.ts';
import { deriveCredentials } from '../../../src/identity/derived-keys.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import { highWaterBytes } from '../../../src/transport/link.ts';
import { MemoryLink } from '../../../toolkit/testing/links/memory-link.ts';
import {
  decodeLinkFrame,
  encodeFrame,
  encodeLinkFrame,
  isLinkFrame,
  wireMajor,
} from '../../../src/transport/wire/frame-codec.ts';
import type { LinkMessage } from '../../../src/transport/wire/link-messages.ts';
import type { GroupEntry } from '../../../src/transport/transport.ts';
import { oldestMinor, wireMinor } from '../../../src/transport/wire-minors.ts';
import type { End, EndInit } from './peers.ts';
import { type Tamper, connect, credentialsOf, entryOf, group, memberOf, newSigner, secureEnd, until } from './peers.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

interface Cast {
  alice: HostSigner;
  bob: HostSigner;
  mallory: HostSigner;
  secret: Credentials;
  other: Credentials;
  reader: Credentials;
}

let cast: Cast;

beforeAll(async () => {
  const [alice, bob, mallory] = await Promise.all([newSigner(), newSigner(), newSigner()]);
  const [secret, other] = await Promise.all([credentialsOf(7), credentialsOf(8)]);
  cast = { alice, bob, mallory, secret, other, reader: await deriveCredentials(group, secret.readOnlyAccess) };
});

/** Describes a host that belongs to one group. */
const host = (identity: HostSigner, credentials: Credentials, more?: Partial<GroupEntry>): EndInit => ({
  identity,
  entries: [entryOf(credentials, identity, more)],
});

const isConnected = (end: End) => end.told.includes(`connected ${group}`);

const frame = () => encodeFrame(group, { kind: 'Join', member: memberOf(cast.alice), machine: 'list' });

/** Returns a `Tamper` that rewrites outgoing link messages of one kind. */
const change =
  <K extends LinkMessage['kind']>(kind: K, edit: (message: Extract<LinkMessage, { kind: K }>) => LinkMessage): Tamper =>
  (sent) => {
    if (!isLinkFrame(sent)) return sent;
    const message = decodeLinkFrame(sent);
    return message?.kind === kind ? encodeLinkFrame(edit(message as Extract<LinkMessage, { kind: K }>)) : sent;
  };

const unchanged: Tamper = (sent) => sent;

function pair(clock = new VirtualClock(), tampers: readonly [Tamper, Tamper] = [unchanged, unchanged]): [End, End] {
  const { alice, bob, secret } = cast;
  const one = host(alice, secret, { machineVersion: 2 });
  const other = host(bob, secret, { machineVersion: 3 });
  return connect(one, other, clock, tampers);
}

test('two hosts with the group secret admit each other, and exchange member id, access level and machine version', async () => {
  const [one, other] = pair();
  await until(() => isConnected(one) && isConnected(other), 'the connection');
  expect(one.link.peer).toBe(cast.bob.id);
  expect(one.link.admissionTo(group)).toMatchObject({ member: memberOf(cast.bob), kind: 'full', machineVersion: 3 });
  expect(other.link.admissionTo(group)).toMatchObject({
    member: memberOf(cast.alice),
    kind: 'full',
    machineVersion: 2,
  });
  expect(one.link.send(frame(), 'bulk')).toBe(true);
  await until(() => other.frames.length === 1, 'the frame');
  expect([...one.reasons, ...other.reasons]).toEqual([]);
});

test('a host with a read-only invite is admitted as a reader', async () => {
  const { alice, bob, secret, reader } = cast;
  const [one, other] = connect(host(alice, secret), host(bob, reader));
  await until(() => isConnected(one) && isConnected(other), 'the connection');
  expect(one.link.admissionTo(group)?.kind).toBe('read-only');
  expect(other.link.admissionTo(group)?.kind).toBe('full');
});

test('one link serves only the groups that both hosts share, and leaving a group notifies the peer', async () => {
  const { alice, bob } = cast;
  const names = ['A', 'B', 'C'].map((name) => name.repeat(22) as GroupId);
  const [a, b, c] = await Promise.all(names.map((name, i) => credentialsOf(20 + i, name)));
  if (a === undefined || b === undefined || c === undefined) throw new Error('three groups');
  const [one, other] = connect(
    { identity: alice, entries: [entryOf(a, alice), entryOf(b, alice)] },
    { identity: bob, entries: [entryOf(b, bob), entryOf(c, bob)] },
  );
  const told = (end: End) => end.told.filter((text) => text.startsWith('connected'));
  await until(() => told(one).length > 0 && told(other).length > 0, 'the connection');
  expect(told(one)).toEqual([`connected ${b.group}`]);
  expect(told(other)).toEqual([`connected ${b.group}`]);
  await until(() => one.refusals.length > 1 && other.refusals.length > 1, 'the other groups to be refused');
  expect(new Set([...one.refusals, ...other.refusals].map(({ reason }) => reason))).toEqual(new Set(['no-such-group']));
  one.link.leave(b.group);
  await until(() => other.told.includes(`disconnected ${b.group}`), 'the disconnection');
  expect(other.link.admissionTo(b.group)).toBeNull();
});

test('P14 a host that does not adopt the forced recovery of its peer refuses the link with `recovered-twice`', async () => {
  const { alice, bob, secret } = cast;
  const proof = new Uint8Array(96).fill(5);
  const later = [{ id: group, index: 7, term: 3, proof }];
  const observed: unknown[] = [];
  const met: GroupEntry['onOtherGeneration'] = (generation, _kind, from) => {
    observed.push([generation, from]);
    return Promise.resolve(true);
  };
  const [one, other] = connect(
    host(alice, secret, { generation: later }),
    host(bob, secret, { generation: [], onOtherGeneration: met }),
  );
  await until(() => one.refusals.some(({ by, reason }) => by === 'them' && reason === 'recovered-twice'), 'the reason');
  expect(observed).toEqual([[later, alice.id]]);
  expect([one, other].some(isConnected)).toBe(false);
});

describe('N9 a host of another release', () => {
  const ofGroup = { machineVersion: 1 };
  const refusesUs: Partial<GroupEntry> = { checkPeer: () => Promise.resolve({ reason: 'version', detail: '' }) };

  /** Returns our end of a link to a host with this minor version, once either has been refused. */
  async function refusal(minor: number, theirs: EndInit, ours: Partial<GroupEntry> = {}, tamper = unchanged) {
    const us = host(cast.alice, cast.secret, { ...ofGroup, ...ours });
    const [end] = connect(us, { ...theirs, minor }, new VirtualClock(), [unchanged, tamper]);
    await until(() => end.refusals.length > 0, 'the refusal');
    return end;
  }

  test.each([
    ['a group, if it is the previous one', oldestMinor, ofGroup],
    ['a room, however old it is', 0, {}],
  ])('is admitted to %s', async (_, minor, entry) => {
    const ends = connect(host(cast.alice, cast.secret, entry), { ...host(cast.bob, cast.secret, entry), minor });
    await until(() => ends.every(isConnected), 'the connection');
    expect(ends.flatMap(({ mismatches }) => mismatches)).toEqual([]);
  });

  test('is refused and reported if it is older', async () => {
    const end = await refusal(oldestMinor - 1, host(cast.bob, cast.secret, ofGroup));
    expect(end.reasons).toEqual(['us version']);
    expect(end.mismatches).toMatchObject([{ outdated: 'them', admission: { member: memberOf(cast.bob) } }]);
  });

  test('is reported if it is newer, and refuses us', async () => {
    const end = await refusal(wireMinor + 2, host(cast.bob, cast.secret, refusesUs));
    expect(end.mismatches).toMatchObject([{ outdated: 'us', admission: { kind: 'full' } }]);
  });

  test('is not reported if it lacks the secret, or was removed', async () => {
    const stranger = await refusal(0, host(cast.mallory, cast.other));
    const removed = await refusal(0, host(cast.bob, cast.secret), { findExclusion: () => 'removed-incarnation' });
    expect(removed.reasons).toEqual(['us removed-incarnation']);
    expect([...stranger.mismatches, ...removed.mismatches]).toEqual([]);
  });

  test('is not believed if it is not newer', async () => {
    const end = await refusal(wireMinor, host(cast.bob, cast.secret, refusesUs));
    expect([end.reasons, end.mismatches]).toEqual([['them version'], []]);
  });

  test.each([
    ['Hello', null],
    ['Hello', group],
    ['Enter', null],
    ['Enter', group],
  ] as const)('is not believed if it sends a refusal instead of its %s, for the group %s', async (kind, refused) => {
    const forged = (): LinkMessage => ({ kind: 'Refuse', group: refused, reason: 'version', detail: '' });
    // Its own refusal of our Enter can overtake its Enter.
    const refuse: Tamper = (sent, lane) => change('Refuse', forged)(change(kind, forged)(sent, lane) ?? sent, lane);
    const end = await refusal(wireMinor + 2, host(cast.mallory, cast.other), {}, refuse);
    expect([end.reasons[0], end.mismatches]).toEqual(['them version', []]);
  });
});

describe('a host is refused with a specific reason when it', () => {
  /** Returns the reason for which the second end (Bob, who is honest) refuses the first. */
  async function refusal(ends: [End, End]): Promise<string> {
    const [, bob] = ends;
    await until(() => bob.refusals.length > 0, 'the refusal');
    expect(isConnected(bob)).toBe(false);
    expect(bob.frames).toEqual([]);
    return bob.refusals[0]?.reason ?? '';
  }

  test('does not have the secret', async () => {
    const { alice, bob, secret, other } = cast;
    const ends = connect(host(alice, other), host(bob, secret));
    expect(await refusal(ends)).toBe('no-secret');
    // Each end would refuse the other. Whichever refuses first sends the reason.
    await until(() => ends[0].refusals[0]?.reason === 'no-secret', 'the intruder to know');
  });

  test('signs with the wrong key, or is not the expected host', async () => {
    const { alice, bob, mallory, secret } = cast;
    const thief = { ...alice, sign: (message: Uint8Array) => mallory.sign(message) };
    const honest = host(bob, secret);
    expect(await refusal(connect({ identity: thief }, honest))).toBe('wrong-key');
    const expecting = { ...honest, expected: alice.id };
    expect(await refusal(connect({ identity: mallory }, expecting))).toBe('wrong-key');
  });

  test('replays a handshake', async () => {
    const recorded: Uint8Array[] = [];
    const record: Tamper = (sent) => {
      recorded.push(sent.slice());
      return sent;
    };
    const ends = pair(new VirtualClock(), [record, unchanged]);
    await until(() => isConnected(ends[1]), 'the recorded handshake');

    const { bob, secret } = cast;
    const replayed = connect({ identity: cast.alice }, host(bob, secret), new VirtualClock(), [
      () => recorded.shift() ?? null,
      unchanged,
    ]);
    expect(await refusal(replayed)).toBe('replayed-handshake');
  });

  test('sees a different certificate because of a man in the middle', async () => {
    const { alice, bob, secret } = cast;
    const ends = connect(
      { identity: alice, entries: [entryOf(secret, alice)], binding: { local: 'A', remote: 'M' } },
      { identity: bob, entries: [entryOf(secret, bob)], binding: { local: 'B', remote: 'M' } },
    );
    expect(await refusal(ends)).toBe('swapped-fingerprint');
    await until(() => ends[0].reasons[0]?.endsWith('swapped-fingerprint') === true, 'the other end to see it too');
  });

  test.each(['removed-incarnation', 'banned-key'] as const)('is excluded: %s', async (exclusion) => {
    const { alice, bob, secret } = cast;
    const findExclusion = (host: string, member: string) =>
      host === alice.id && member === memberOf(alice) ? exclusion : null;
    const ends = connect(host(alice, secret), host(bob, secret, { findExclusion }));
    expect(await refusal(ends)).toBe(exclusion);
    await until(() => ends[0].reasons.includes(`them ${exclusion}`), 'the excluded one to be told');
    // Bob proves his full access before he notifies Alice of her exclusion.
    expect(ends[0].refusals[0]?.admission).toMatchObject({ member: memberOf(bob), kind: 'full', machineVersion: 0 });
  });

  test('is excluded by a read-only peer, and it learns that this peer has only read-only access', async () => {
    const { alice, bob, secret, reader } = cast;
    const ends = connect(host(alice, secret), host(bob, reader, { findExclusion: () => 'banned-key' }));
    expect(await refusal(ends)).toBe('banned-key');
    await until(() => ends[0].reasons.includes('them banned-key'), 'the excluded one to be told');
    expect(ends[0].refusals[0]?.admission?.kind).toBe('read-only');
  });

  test('claims a member id that belongs to another host', async () => {
    const { alice, bob, mallory, secret } = cast;
    const entries = [entryOf(secret, alice, { member: memberOf(mallory) })];
    const ends = connect({ identity: alice, entries }, host(bob, secret));
    expect(await refusal(ends)).toBe('wrong-key');
  });

  test("reuses another host's proof of the group secret", async () => {
    const { secret, bob, alice, mallory } = cast;
    let stolen: LinkMessage | null = null;
    const steal = change('Enter', (message) => (stolen = message));
    const honest = pair(new VirtualClock(), [steal, unchanged]);
    await until(() => isConnected(honest[1]) && stolen !== null, 'a claim to steal');
    const reuse = change('Enter', () => stolen as unknown as LinkMessage);
    const ends = connect(host(mallory, secret), host(bob, secret), new VirtualClock(), [reuse, unchanged]);
    expect(await refusal(ends)).toBe('no-secret');
    expect(alice.id).not.toBe(mallory.id);
  });

  test('sends frames before the handshake', async () => {
    const early: Tamper[] = [() => frame(), () => encodeLinkFrame({ kind: 'Ping', number: 1 })];
    for (const tamper of early) expect(await refusal(pair(new VirtualClock(), [tamper, unchanged]))).toBe('too-early');
  });

  test('uses another major protocol version', async () => {
    const future: Tamper = () => encode([wireMajor + 1, null, 1, 0, 'and what nobody knows today']);
    expect(await refusal(pair(new VirtualClock(), [future, unchanged]))).toBe('version');
  });

  test('sends an invalid frame', async () => {
    const nonsense: Tamper = () => Uint8Array.of(0x93, wireMajor, 0xc0, 0xff);
    expect(await refusal(pair(new VirtualClock(), [nonsense, unchanged]))).toBe('malformed');
  });

  test('does not finish the handshake in time', async () => {
    const clock = new VirtualClock();
    const hang = change('Enter', () => ({ kind: 'Ping', number: 1 }));
    const ends = pair(clock, [hang, unchanged]);
    await until(() => ends[1].told.includes('proven'), 'the first half');
    clock.pass(10_000);
    expect(await refusal(ends)).toBe('handshake-timeout');
  });
});

describe('a host that floods a link with link-level frames', () => {
  /** Connects two ends, and returns them with a recording of Alice's `Enter` frame. */
  async function insistent(): Promise<{ one: End; other: End; enter: Uint8Array }> {
    const sent: Uint8Array[] = [];
    const keep: Tamper = (bytes) => {
      if (isLinkFrame(bytes) && decodeLinkFrame(bytes)?.kind === 'Enter') sent.push(bytes.slice());
      return bytes;
    };
    const [one, other] = pair(new VirtualClock(), [keep, unchanged]);
    await until(() => isConnected(one) && isConnected(other), 'the connection');
    const [enter] = sent;
    if (enter === undefined) throw new Error('no end has asked to enter');
    return { one, other, enter };
  }

  test('is reported as connected only once, however often it repeats `Enter`', async () => {
    const { one, other, enter } = await insistent();
    const { length } = one.told;
    for (let i = 0; i < 20; i++) one.link.send(enter, 'bulk');
    one.link.send(frame(), 'bulk');
    await until(() => other.frames.length === 1, 'what was sent last');
    expect(other.told.filter((told) => told !== 'proven')).toEqual([`connected ${group}`]);
    expect(one.told).toHaveLength(length);
  });

  test('does not delay group frames while its signatures are verified', async () => {
    const { one, other, enter } = await insistent();
    one.link.send(enter, 'bulk');
    one.link.send(frame(), 'bulk');
    // WebCrypto cannot finish within microtasks, so the verification is still pending after this loop.
    for (let i = 0; i < 50; i++) await Promise.resolve();
    expect(other.frames).toHaveLength(1);
  });

  test('keeps its link if a burst of group frames queues up behind a signature check', async () => {
    const { one, other, enter } = await insistent();
    // `Entered` waits for the check of `Enter`, and all later frames wait for `Entered`.
    other.link.received(enter, 'control');
    other.link.received(encodeLinkFrame({ kind: 'Entered', group, point: null }), 'control');
    for (let i = 0; i < 2000; i++) other.link.received(frame(), 'bulk');
    await until(() => other.frames.length === 2000 || other.end !== null, 'the frames');
    expect([one.end, other.end]).toEqual([null, null]);
  });

  test('is eventually refused', async () => {
    const { one, other } = await insistent();
    for (let number = 0; number < 1100; number++) {
      one.link.send(encodeLinkFrame({ kind: 'Ping', number }), 'bulk');
      if (number % 50 === 0) await new Promise(setImmediate);
    }
    await until(() => other.refusals.length > 0, 'the refusal');
    expect(other.refusals[0]).toMatchObject({ by: 'us', reason: 'malformed' });
  });
});

describe('small frames sent in the same task', () => {
  const control = (length: number): Uint8Array => {
    const sent = new Uint8Array(length).fill(0x07);
    sent.set(frame().subarray(0, 3));
    return sent;
  };

  /** Connects two ends. From then on, `sent` records the sizes of the group frames in each frame that `one` sends. */
  async function watched(): Promise<{ one: End; other: End; sent: number[][] }> {
    const sent: number[][] = [];
    const watch: Tamper = (bytes) => {
      const message = isLinkFrame(bytes) ? decodeLinkFrame(bytes) : null;
      if (message === null) sent.push([bytes.byteLength]);
      else if (message.kind === 'Frames') sent.push(message.frames.map(({ byteLength }) => byteLength));
      else sent.push([]);
      return bytes;
    };
    const [one, other] = pair(new VirtualClock(), [watch, unchanged]);
    await until(() => isConnected(one) && isConnected(other), 'the connection');
    sent.length = 0;
    return { one, other, sent };
  }

  test('are batched into one frame, and delivered individually in order', async () => {
    const { one, other, sent } = await watched();
    for (const length of [10, 20, 30]) expect(one.link.send(control(length), 'control')).toBe(true);
    expect(one.link.bufferedBytes('control')).toBeGreaterThanOrEqual(60);
    await until(() => other.frames.length === 3, 'the frames');
    expect(other.frames).toEqual([control(10), control(20), control(30)]);
    expect(sent).toEqual([[10, 20, 30]]);
    one.link.send(control(40), 'control');
    await until(() => other.frames.length === 4, 'the frame of a later event');
    expect(sent.at(-1)).toEqual([40]);
  });

  test('are batched only up to the size of one data channel message, and stay in order', async () => {
    const { one, other, sent } = await watched();
    const lengths = [9000, 9000, 20_000, 10];
    for (const length of lengths) one.link.send(control(length), 'control');
    one.link.offer(group, null);
    await until(() => other.frames.length === 4, 'the frames');
    expect(other.frames.map(({ byteLength }) => byteLength)).toEqual(lengths);
    expect(sent).toEqual([[9000], [9000], [20_000], [10], []]);
  });

  test('are rejected when the lane is full, and every accepted frame is delivered', async () => {
    const { one, other } = await watched();
    let accepted = 0;
    while (one.link.send(control(10_000), 'control')) accepted++;
    expect(accepted).toBe(Math.ceil(highWaterBytes.control / 10_000));
    await until(() => other.frames.length === accepted, 'all that was accepted');
    expect(one.link.send(control(10), 'control')).toBe(true);
  });

  test('are flushed before the link closes', async () => {
    const { one, other } = await watched();
    one.link.send(control(10), 'control');
    one.link.close();
    await until(() => other.end !== null, 'the end');
    expect(other.frames).toHaveLength(1);
    expect(one.link.send(control(10), 'control')).toBe(false);
  });

  test('are refused as malformed if the batch contains link-level frames', async () => {
    const { one, other } = await watched();
    const ping = encodeLinkFrame({ kind: 'Ping', number: 1 });
    one.link.send(encodeLinkFrame({ kind: 'Frames', frames: [ping, ping] }), 'bulk');
    await until(() => other.refusals.length > 0, 'the refusal');
    expect(other.refusals[0]).toMatchObject({ by: 'us', reason: 'malformed' });
  });
});

test('the handshake does not time out while an admitted peer is slow to confirm with `Entered`', async () => {
  const clock = new VirtualClock();
  let isLate = true;
  const delay: Tamper = (sent) =>
    isLate && isLinkFrame(sent) && decodeLinkFrame(sent)?.kind === 'Entered' ? null : sent;
  const [one, other] = pair(clock, [delay, delay]);
  const hasAdmitted = ({ link }: End) => link.admissionTo(group) !== null;
  await until(() => hasAdmitted(one) && hasAdmitted(other), 'both admissions');
  for (let i = 0; i < 20; i++) {
    clock.pass(500);
    for (const { link } of [one, other]) link.tick();
    await new Promise(setImmediate);
  }
  expect([...one.reasons, ...other.reasons]).toEqual([]);
  isLate = false;
  one.link.send(encodeLinkFrame({ kind: 'Entered', group, point: null }), 'bulk');
  await until(() => isConnected(other), 'the connection');
});

test('the handshake does not time out while each of its steps arrives in time', async () => {
  const clock = new VirtualClock();
  const held: Uint8Array[] = [];
  const hold: Tamper = (sent) => (held.push(sent.slice()), null);
  const { alice, bob, secret } = cast;
  // Only Bob's timeout is under test, so Alice has a clock of her own.
  const [one, other] = connect({ ...host(alice, secret), clock: new VirtualClock() }, host(bob, secret), clock, [
    hold,
    unchanged,
  ]);
  // The effects of Alice's `Hello`, `Proof` and `Enter`.
  const effects = [
    () => one.link.isAuthenticated,
    () => other.link.isAuthenticated,
    () => other.link.admissionTo(group) !== null,
  ];
  for (const [i, isDone] of effects.entries()) {
    await until(() => held.length > i, 'the next step');
    clock.pass(4000);
    other.link.tick();
    other.link.received(held[i] ?? new Uint8Array(), 'control');
    await until(() => isDone() || other.reasons.length > 0, 'its effect');
  }
  expect(other.reasons).toEqual([]);
});

test('a refused link closes after a delay that lets the peer read the reason', async () => {
  const { alice, bob, secret, other } = cast;
  const clock = new VirtualClock();
  const [, end] = connect(host(alice, other), host(bob, secret), clock);
  await until(() => end.refusals.length > 0, 'the refusal');
  expect(end.link.send(frame(), 'bulk')).toBe(false);
  clock.pass(1000);
  await until(() => end.end !== null, 'the end');
});

test('two hosts that refuse each other simultaneously both learn the reason', async () => {
  const { alice, bob, secret, other } = cast;
  const clock = new VirtualClock();
  const kindOf = (sent: Uint8Array) => (isLinkFrame(sent) ? decodeLinkFrame(sent)?.kind : null);
  const [near, far] = MemoryLink.pair();
  const one = secureEnd(host(alice, other), clock, near);
  const two = secureEnd({ identity: bob, entries: [entryOf(secret, bob)], role: 'answerer' }, clock, far);
  // Alice's `Enter` reaches Bob late, just before her `Refuse`. She must send it before she receives Bob's `Enter`,
  // because a host that has refused a peer sends no further requests.
  const ofAlice: Uint8Array[] = [];
  const ofBob: Uint8Array[] = [];
  const deliverToAlice = (): void => {
    if (ofAlice.length > 0) for (const claim of ofBob.splice(0)) one.link.received(claim, 'control');
  };
  near.listen({
    received: (sent, lane) => {
      if (kindOf(sent) !== 'Enter') {
        one.link.received(sent, lane);
        return;
      }
      ofBob.push(sent);
      deliverToAlice();
    },
    closed: (end) => one.link.closed(end),
  });
  far.listen({
    received: (sent, lane) => {
      if (kindOf(sent) === 'Enter') {
        ofAlice.push(sent);
        deliverToAlice();
        return;
      }
      if (kindOf(sent) === 'Refuse') for (const claim of ofAlice) two.link.received(claim, lane);
      two.link.received(sent, lane);
    },
    closed: (end) => two.link.closed(end),
  });
  await until(() => one.refusals.length === 2 && two.refusals.length === 2, 'both refusals');
  for (const { reasons } of [one, two]) expect(reasons).toEqual(['us no-secret', 'them no-secret']);
  clock.pass(1000);
  await until(() => one.end !== null && two.end !== null, 'the end');
});

test('messages and fields that a newer minor version adds are ignored', async () => {
  let isSent = false;
  const add: Tamper = (sent) => {
    if (!isLinkFrame(sent)) return sent;
    const message = decodeLinkFrame(sent);
    if (message?.kind !== 'Enter' || isSent) return sent;
    isSent = true;
    return encode([wireMajor, null, 99, 'of a later version']);
  };
  // The `Enter` message is replaced by a message of an unknown kind. Bob must ignore it, not refuse the link.
  const [, other] = pair(new VirtualClock(), [add, unchanged]);
  await until(() => isSent && other.told.includes('proven'), 'the handshake');
  expect(other.reasons).toEqual([]);
  const longer = encode([wireMajor, null, 7, 1, 'a field of a later version']);
  expect(decodeLinkFrame(longer)).toEqual({ kind: 'Ping', number: 1 });
});

describe('a link', () => {
  const tickBoth = (clock: VirtualClock, ends: readonly End[]): void => {
    clock.every(500, () => {
      for (const { link } of ends) link.tick();
    });
  };

  test('that is idle sends pings, and stays open', async () => {
    const clock = new VirtualClock();
    const ends = pair(clock);
    await until(() => ends.every(isConnected), 'the connection');
    tickBoth(clock, ends);
    for (let i = 0; i < 60; i++) {
      clock.pass(500);
      await new Promise(setImmediate);
    }
    expect(ends.map(({ end }) => end)).toEqual([null, null]);
    expect((await ends[0].link.diagnose()).pingMs).not.toBeNull();
  });

  test('that gets no answer to its pings closes long before WebRTC would notice', async () => {
    const clock = new VirtualClock();
    let isFrozen = false;
    const freeze: Tamper = (sent) => (isFrozen ? null : sent);
    const [alice, bob] = pair(clock, [unchanged, freeze]);
    await until(() => isConnected(alice) && isConnected(bob), 'the connection');
    isFrozen = true;
    clock.every(500, () => alice.link.tick());
    clock.pass(4500);
    expect(alice.end).toBeNull();
    clock.pass(3000);
    await until(() => alice.end !== null, 'the end');
    expect(alice.end?.reason).toBe('silent');
    expect(alice.told).toContain(`disconnected ${group}`);
  });

  test('closes after its own page was frozen, and drops the frames that queued up meanwhile', async () => {
    const clock = new VirtualClock();
    const ends = pair(clock);
    const [alice, bob] = ends;
    await until(() => ends.every(isConnected), 'the connection');
    clock.every(500, () => alice.link.tick());
    clock.pass(1000);
    clock.sleep(60_000);
    for (let i = 0; i < 50; i++) bob.link.send(frame(), 'control');
    await until(() => alice.end !== null, 'the end');
    expect(alice.end?.reason).toBe('asleep');
    expect(alice.frames).toEqual([]);
  });
});
