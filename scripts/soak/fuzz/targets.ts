/** The targets of `npm run soak -- fuzz`. Each takes malformed bytes, and throws if they get past a check. */
import { isDeepStrictEqual } from 'node:util';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import { deriveCredentials, fullAccess } from '../../../src/identity/derived-keys.ts';
import { hostSigner, makeIdentity } from '../../../src/identity/host-keys.ts';
import { decodeInvite, encodeInvite } from '../../../src/identity/invite.ts';
import { RefusalError } from '../../../src/identity/refusals.ts';
import { DecodeError } from '@msgpack/msgpack';
import { messageCounter, SignalingCipher } from '../../../src/identity/signaling-cipher.ts';
import type { HostId, NodeId, InviteId, PersonId } from '../../../src/ids.ts';
import { encodePayload } from '../../../src/machine/log/log-command.ts';
import { decodePlain, encodeBounded } from '../../../src/machine/data/plain-data.ts';
import { differenceOf } from '../../../src/machine/data/plain-difference.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import type { InviteTerms } from '../../../src/group/users.ts';
import { encodeOperation, NotAllowed } from '../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { PresenceReceiver } from '../../../src/features/presence/receiver.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { MemoryLink } from '../../../toolkit/testing/links/memory-link.ts';
import { SecureLink } from '../../../src/transport/mesh/secure-link.ts';
import { decodeSignalingMessage, encodeSignalingMessage } from '../../../src/transport/signaling/signals.ts';
import { decodeFrame, decodeLinkFrame, encodeFrame, encodeLinkFrame } from '../../../src/transport/wire/frame-codec.ts';
import { fragments, Reassembler } from '../../../src/transport/wire/fragments.ts';
import { callEntry } from '../../../test/machine/log.ts';
import { besiege } from '../../../test/member/hostile-reader.ts';
import { group, groupSamples, linkSamples } from '../../../test/transport/wire/wire-samples.ts';
import { mutated, noise } from './mutations.ts';

interface Target {
  readonly name: string;
  /** Attacks in each turn, one if left out: a fast target gets more, so that a slow one does not hold it up. */
  readonly attacks?: number;
  /** Throws, or rejects, when an attack succeeds. */
  attack(random: Random): Promise<Attacked>;
}

interface Attacked {
  readonly inputs: number;
  /** Inputs that were accepted as well-formed. */
  readonly accepted: number;
}

const text = new TextEncoder();
const frames = Object.values(groupSamples).map((message) => encodeFrame(group, message));
const linkFrames = Object.values(linkSamples).map((message) => encodeLinkFrame(message));
const messages = [...frames, new Uint8Array(40_000).fill(3)].flatMap((frame) => [
  ...fragments(frame, 'control'),
  ...fragments(frame, 'bulk'),
]);
const signalingMessages = [
  encodeSignalingMessage({ kind: 'hello', answerMe: true }),
  encodeSignalingMessage({ kind: 'signal', attempt: 1, signal: { type: 'offer', sdp: 'v=0' } }),
  encodeSignalingMessage({
    kind: 'signal',
    attempt: 1,
    signal: { type: 'candidate', candidate: { candidate: 'c', sdpMLineIndex: 0, sdpMid: '0' } },
  }),
].map((one) => text.encode(one));

const hostile = (samples: readonly Uint8Array[], random: Random): Uint8Array<ArrayBuffer> =>
  random.below(8) === 0 ? noise(random) : mutated(samples, random);

/** The errors with which a decoder may refuse invalid bytes. Any other error is a bug. */
function isExpected(error: unknown): boolean {
  return error instanceof RangeError || error instanceof DecodeError || error instanceof RefusalError;
}

const asText = (bytes: Uint8Array): string => String.fromCharCode(...bytes);

interface Decoder {
  readonly name: string;
  readonly samples: readonly Uint8Array[];
  /**
   * Decodes, encodes the result, and decodes it again: returns whether both results are equal, or null if the bytes are
   * invalid.
   */
  readonly check: (bytes: Uint8Array<ArrayBuffer>) => boolean | null;
}

const same = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other);

const decoders: readonly Decoder[] = [
  {
    name: 'frames of groups',
    samples: frames,
    check: (bytes) => {
      const decoded = decodeFrame(bytes);
      return same(decodeFrame(encodeFrame(decoded.group, decoded.message)), decoded);
    },
  },
  {
    name: 'frames about links',
    samples: linkFrames,
    check: (bytes) => {
      const decoded = decodeLinkFrame(bytes);
      return decoded === null ? null : same(decodeLinkFrame(encodeLinkFrame(decoded)), decoded);
    },
  },
  {
    name: 'introductions',
    samples: signalingMessages,
    check: (bytes) => {
      const decoded = decodeSignalingMessage(asText(bytes));
      return decoded === null ? null : same(decodeSignalingMessage(encodeSignalingMessage(decoded)), decoded);
    },
  },
  {
    name: 'invites',
    samples: [
      text.encode(encodeInvite({ group, access: fullAccess(new Uint8Array(32)), signaling: 'wss://b.example' })),
    ],
    check: (bytes) => {
      try {
        const invite = decodeInvite(asText(bytes));
        return same(decodeInvite(encodeInvite(invite)), invite);
      } catch (error) {
        if (error instanceof RaftError && error.code === 'INVALID_INVITE') return null;
        throw error;
      }
    },
  },
];

/** Presence values of other members: an accepted value is shown to the application, so it has to be plain data. */
const shownValues: Decoder = {
  name: 'values of presence',
  samples: [
    { name: 'Ann', x: 1.5, y: -20_000, typing: true },
    ['a', null, new Date(0), Uint8Array.of(1, 2, 3)],
    { a: { b: { c: [[[1]]] } } },
  ].map(encodeBounded),
  check: (bytes) => {
    const board = new PresenceReceiver({ now: () => 0, wallTime: () => 0 });
    const from = 'AAAAAAAAAAAAAAAAAAAAAA.IIIIIIIIIII' as NodeId;
    board.connected(from);
    const isTaken = board.receive({ kind: 'Presence', from, to: from, run: 1, version: 1, ttlMs: 1000, value: bytes });
    const [shown] = board.list();
    if (!isTaken) return shown === undefined ? null : false;
    return shown !== undefined && differenceOf(shown.value, decodePlain(encodeBounded(shown.value))) === null;
  },
};

const keeping = defineMachine<unknown, unknown, unknown>({
  name: 'keeping',
  initial: null,
  apply: (_, command: unknown) => ({ state: command, result: command }),
});

/**
 * Commands that a member may put into the log: a member that applied them and one that was restored from a snapshot
 * must have the same state.
 */
const commands: Decoder = {
  name: 'commands through snapshots',
  samples: [
    { op: 'put', key: '__proto__', value: [-0, undefined, '\ud83d', 1e300] },
    [new Date(-1), Uint8Array.of(1, 2, 3), Object.assign(Object.create(null), { a: 1 }), '\ufeff'.repeat(100)],
    { a: { b: { c: [[[1]]] } } },
  ].map(encodeBounded),
  check: (body) => {
    const live = new ReplicatedMachine(keeping);
    const restored = new ReplicatedMachine(keeping);
    const effect = live.apply(callEntry(encodePayload({ kind: 'command', version: 1, body }), { index: 1 }));
    if (effect?.kind !== 'effect' || effect.verdict.kind !== 'applied') return null;
    const snapshot = [...live.snapshot()];
    restored.restore(snapshot);
    return isDeepStrictEqual(restored.state, live.state) && isDeepStrictEqual([...restored.snapshot()], snapshot);
  },
};

const owner = 'A' as HostId;
const guest = 'B' as HostId;
const at = { index: 1, time: 1, wallTime: 1 };
const terms: InviteTerms = {
  id: 'choir' as InviteId,
  role: 'editor',
  uses: 3,
  until: null,
  label: 'the choir',
  isForDevice: false,
};

/** Access control commands from an owner: the resulting table must survive a snapshot round trip. */
const operations: Decoder = {
  name: 'access-control operations',
  samples: [
    { kind: 'role', user: guest as string as PersonId, role: 'reader' } as const,
    { kind: 'invite', invite: { ...terms, id: 'friends' as InviteId, until: 5 } } as const,
    { kind: 'join', invite: terms.id, device: 'C' as HostId, name: 'Cleo', proof: new Uint8Array(64) } as const,
    { kind: 'remove-device', device: guest } as const,
  ].map(encodeOperation),
  check: (body) => {
    const live = new AccessTable();
    const restored = new AccessTable();
    const users = [owner, guest].map((device) => ({ device, role: 'owner' }));
    live.enable({ users, invites: [terms] }, at);
    try {
      live.applySystem(body, { id: owner as string as PersonId, role: 'owner' }, at, 'device-and-invite');
    } catch (error) {
      if (error instanceof NotAllowed) return null;
      throw error;
    }
    restored.restore(live.encode());
    return isDeepStrictEqual(restored.encode(), live.encode()) && isDeepStrictEqual(restored.users, live.users);
  },
};

const decoderBatch = 8000;

function decoderTarget({ name, samples, check }: Decoder): Target {
  return {
    name,
    attack(random) {
      let accepted = 0;
      for (let i = 0; i < decoderBatch; i++) {
        const bytes = hostile(samples, random);
        try {
          const outcome = check(bytes);
          if (outcome === false)
            throw new Error(`it is decoded differently the second time: ${Buffer.from(bytes).toString('hex')}`);
          if (outcome === true) accepted++;
        } catch (error) {
          if (isExpected(error)) continue;
          throw new Error(`${name} fail on ${Buffer.from(bytes).toString('hex')}`, { cause: error });
        }
      }
      return Promise.resolve({ inputs: decoderBatch, accepted });
    },
  };
}

const reassembling: Target = {
  name: 'messages of links',
  attack(random) {
    let accepted = 0;
    let reassembler = new Reassembler();
    for (let i = 0; i < decoderBatch; i++) {
      const bytes =
        random.below(2) === 0 ? (messages[random.below(messages.length)] ?? noise(random)) : hostile(messages, random);
      try {
        if (reassembler.take(bytes) !== null) accepted++;
      } catch (error) {
        if (!isExpected(error)) throw new Error('messages of links fail', { cause: error });
        reassembler = new Reassembler();
      }
    }
    return Promise.resolve({ inputs: decoderBatch, accepted });
  },
};

const cipherBatch = 200;

async function signalingCipher(): Promise<Target> {
  const credentials = await deriveCredentials(group, fullAccess());
  const signer = hostSigner(await makeIdentity());
  const cipher = new SignalingCipher(credentials, await signer, 'here', messageCounter());
  const honest = new SignalingCipher(credentials, await signer, 'there', messageCounter());
  const samples = await Promise.all([1, 2, 3].map(async () => text.encode(await honest.encrypt('here', 'an offer'))));
  // A message is accepted once: from now on even the valid samples are replays.
  for (const sample of samples) await cipher.decrypt(asText(sample));
  return {
    name: 'encrypted signaling',
    async attack(random) {
      for (let i = 0; i < cipherBatch; i++) {
        const bytes = hostile(samples, random);
        if (typeof (await cipher.decrypt(asText(bytes))) !== 'string') {
          throw new Error(`a forged message was opened: ${asText(bytes)}`);
        }
      }
      return { inputs: cipherBatch, accepted: 0 };
    },
  };
}

const handshakeBatch = 20;

/** Attacks a host over an open link: the attacker has every frame of an honest handshake, but no secret. */
async function handshaking(): Promise<Target> {
  const [identity, enemy] = await Promise.all(
    [makeIdentity(), makeIdentity()].map(async (made) => hostSigner(await made)),
  );
  if (identity === undefined || enemy === undefined) throw new Error('two hosts');
  const credentials = await deriveCredentials(group, fullAccess());
  const entry = {
    credentials,
    signalingUrl: 'ws://nowhere.example',
    member: `${identity.id}.IIIIIIIIIII` as NodeId,
    findExclusion: () => null,
  };
  const spoken = [...linkFrames, ...frames];
  return {
    name: 'the handshake',
    attacks: 10,
    async attack(random) {
      const [near, far] = MemoryLink.pair();
      const won: string[] = [];
      const link = new SecureLink(
        near,
        {
          identity,
          role: random.below(2) === 0 ? 'offerer' : 'answerer',
          expected: random.below(2) === 0 ? enemy.id : null,
          clock: systemClock,
          entry: (asked) => (asked === group ? entry : undefined),
        },
        {
          authenticated: () => won.push('a key was accepted as proven'),
          peerConnected: () => won.push('a group was entered'),
          peerDisconnected: () => undefined,
          received: () => won.push('a frame of a group was accepted'),
          linkMessageReceived: () => won.push('a frame about other hosts was accepted'),
          refused: () => undefined,
          closed: () => undefined,
        },
      );
      near.listen(link);
      for (let i = 0; i < handshakeBatch; i++)
        far.send(hostile(spoken, random), random.below(2) === 0 ? 'control' : 'bulk');
      // Waits for as long as verifying signatures takes.
      for (let i = 0; i < 5; i++) await new Promise(setImmediate);
      link.close();
      if (won.length > 0) throw new Error(won.join('; '));
      return { inputs: handshakeBatch, accepted: 0 };
    },
  };
}

/** A live group with a hostile read-only member, whose messages are all well-formed. */
const reading: Target = {
  name: 'a group with a reader',
  attack(random) {
    const { messages } = besiege(random).sent;
    return Promise.resolve({ inputs: messages, accepted: messages });
  },
};

const fuzzedMs = 10_000;

/** Attacks one target after the other, until the time is over. */
export async function fuzzDecoders(seed: number): Promise<void> {
  const targets = [
    ...[...decoders, shownValues, commands, operations].map(decoderTarget),
    reassembling,
    reading,
    await signalingCipher(),
    await handshaking(),
  ];
  const totals = new Map<string, Attacked>();
  const random = seededRandom(seed);
  const end = performance.now() + fuzzedMs;
  while (performance.now() < end) {
    for (const target of targets) {
      for (let left = target.attacks ?? 1; left > 0; left--) {
        const { inputs, accepted } = await target.attack(random);
        const before = totals.get(target.name) ?? { inputs: 0, accepted: 0 };
        totals.set(target.name, { inputs: before.inputs + inputs, accepted: before.accepted + accepted });
      }
    }
  }
  for (const [name, { inputs, accepted }] of totals) console.log(`${name}: ${inputs} inputs, ${accepted} well-formed`);
}
