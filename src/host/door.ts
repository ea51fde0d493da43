/**
 * The door of a group with people: which browsers may be linked. Those that the group lists are let in by their keys. A
 * newcomer shows the invite that it came by, and a member has the group let it in; before that it learns nothing.
 * `LocalGroup` loads this for machines with `may`.
 */
import { type Clock, pause } from '../clock.ts';
import { membersOf, votersOf } from '../core/configuration.ts';
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { FieldReader } from '../encoding/field-reader.ts';
import { decode, encode } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import { bufferSource, publicKeyBytes, sign, signatureBytes, verify } from '../identity/crypto.ts';
import { hostIdOf, type HostSigner } from '../identity/host-keys.ts';
import type { KeyPair } from '../identity/crypto.ts';
import { type GroupId, type HostId, hostOf } from '../ids.ts';
import type { Member } from '../member/member.ts';
import { isInvite, isSecret, joinStatement, type Operation, type SecretName } from '../people/operations.ts';
import type { Gate, TurnedAway } from '../transport/transport.ts';
import type { Calendar } from './calendar.ts';

export interface DoorInit {
  readonly group: GroupId;
  readonly clock: Pick<Clock, 'every' | 'wallTime'>;
  /** The key of this browser. */
  readonly browser: HostSigner;
  /** The id of our links, which our pass is for. */
  readonly links: HostId;
  /** The keys of the invite that this browser comes by; null where the group began here. */
  readonly invite: () => Promise<KeyPair> | null;
  /** Whether the group has removed this browser, which has another invite. */
  readonly comesBack: () => boolean;
  /** Whether this browser has stored that the group has people. */
  readonly hasPeople: boolean;
  /**
   * Whether links from before the group had people let in. Then a browser with code from before that is linked without
   * a pass, and learns that it needs newer code.
   */
  readonly hasOldLinks: () => boolean;
  readonly member: () => DoorMember;
  /** Without it, only the replicated rule decides whether an invite has expired. */
  readonly calendar?: Pick<Calendar, 'review' | 'hasExpired'>;
  /** Has the group decide. Rejects with NOT_ALLOWED, and a reason for people. */
  readonly act: (operation: Operation) => Promise<unknown>;
  /** The secrets that this browser has. */
  readonly secrets: {
    readonly last: SecretName | null;
    proofOf(name: SecretName, links: HostId): Promise<Uint8Array | null>;
  };
}

/** Our member, as the door needs it. While it hears no leader, it may know less than the others. */
export type DoorMember = Pick<
  Member<unknown, never, unknown>,
  'id' | 'role' | 'configuration' | 'isEmpty' | 'hasQuorum' | 'time' | 'people' | 'read'
>;

type Join = Extract<Operation, { kind: 'join' }>;

interface Pass {
  readonly browser: HostId;
  /** What the group has to decide; null without an invite. */
  readonly join: Join | null;
  /** The last secret that this host has, and wants others to prove. */
  readonly last: SecretName | null;
  /** Proves that this host knows the last secret of the one that it answers. */
  readonly proof: Uint8Array | null;
}

/** The leader has the group decide at once. Others do so when nothing has come of it. */
const patienceMs = 2000;
const proofBytes = 32;
/** How often to look whether our member can say now who is in. */
const lookAgainMs = 200;
/** Newcomers that are waited for at a time. */
const maxWaiting = 256;

const away = { reason: 'no-such-group', detail: 'this browser cannot verify group membership right now' } as const;
const uninvited = {
  reason: 'invite-ended',
  detail: 'this invite link is no longer valid: ask the person who sent it for a new one',
} as const;
const removed = {
  reason: 'removed-incarnation',
  detail: 'this browser was removed from the group: to rejoin, ask an owner for a new invite',
} as const;

export class Door implements Gate {
  readonly #init: DoorInit;
  /** Newcomers that the group decides about. */
  readonly #waiting = new Map<HostId, Promise<TurnedAway | null>>();
  /**
   * P13: browsers that came while we were away. They know the last secret that we have, and count until we have heard
   * from a leader who is in the group.
   */
  readonly #trusted = new Set<HostId>();
  #isClosed = false;

  constructor(init: DoorInit) {
    this.#init = init;
  }

  #statement(links: HostId): Uint8Array {
    return encode(['flotilla pass', this.#init.group, links]);
  }

  async pass(answered?: string): Promise<string> {
    const { browser, links, invite, hasPeople, member, secrets, comesBack } = this.#init;
    const signature = await browser.sign(this.#statement(links));
    // A member that was just opened has not read all of its log, and is in. Old links count for those of old groups.
    const { people, isEmpty } = member();
    const isIn = hasPeople || people?.hasBegun !== true ? !isEmpty : people.authorOf(browser.id) !== null;
    const keys = isIn && !comesBack() ? null : await invite();
    const join = keys && (await this.#join(keys));
    const asked = answered === undefined ? null : (readPass(answered)?.last ?? null);
    const proof = asked && (await secrets.proofOf(asked, links));
    return toBase64Url(encode([browser.publicKey, signature, join, secrets.last, proof]));
  }

  async #join({ privateKey, publicKey }: KeyPair): Promise<readonly unknown[]> {
    const { group, browser } = this.#init;
    const proof = await sign(privateKey, joinStatement(group, { device: browser.id, name: '' }));
    return [toBase64Url(publicKey), proof];
  }

  /** Null for a pass that was not made for these links. */
  async #read(links: HostId, text: string | undefined): Promise<Pass | null> {
    const fields = text === undefined ? null : readPass(text);
    if (fields === null || !(await verify(fields.key, fields.signature, this.#statement(links)))) return null;
    const browser = await hostIdOf(bufferSource(fields.key));
    const { join, last, proof } = fields;
    return { browser, join: join && { kind: 'join', device: browser, name: '', ...join }, last, proof };
  }

  /** Whether a browser that our people do not list is let in nevertheless. */
  trusts(browser: HostId): boolean {
    return this.#trusted.has(browser);
  }

  async check(links: HostId, text: string | undefined): Promise<TurnedAway | null> {
    const pass = await this.#read(links, text);
    if (pass?.browser === this.#init.browser.id) return null;
    let isCurrent = false;
    while (!this.#isClosed) {
      const answer = await this.#answer(links, text, pass);
      if (answer === null || answer === away) return answer;
      if (answer !== 'not-yet') {
        // A refusal is final for the other browser, and a member that hears the leader can still be far behind it.
        if (isCurrent) return answer;
        isCurrent = await this.#catchUp();
        if (isCurrent) continue;
      }
      await pause(this.#init.clock, lookAgainMs);
    }
    return away;
  }

  /** Waits until our member has applied everything that is committed now. Returns false if it cannot. */
  #catchUp(): Promise<boolean> {
    return new Promise<boolean>((resolve) => {
      this.#init.member().read(({ kind }) => resolve(kind === 'ready'));
    }).catch(() => false);
  }

  /** While we hear no leader we may know less than the others: no host is turned away then. */
  async #answer(links: HostId, text: string | undefined, pass: Pass | null): Promise<TurnedAway | null | 'not-yet'> {
    const { hasPeople, hasOldLinks, member } = this.#init;
    const { people, isEmpty, hasQuorum } = member();
    if (people?.hasBegun !== true) {
      // A member that was just opened has not read its log.
      if (hasPeople && !isEmpty) return 'not-yet';
      // A newcomer believes those who are at the door, unless they are newcomers as well.
      return pass?.join && hasPeople ? away : null;
    }
    if (pass !== null && (people.device(pass.browser) !== null || this.isInConfiguration(pass.browser))) return null;
    // P17: without a leader, the group may need the vote of a removed browser to take that vote away.
    if (pass !== null && !hasQuorum && this.isVoter(pass.browser)) return null;
    if (pass !== null && pass.join !== null) return this.#letIn(pass.browser, pass.join);
    if (text === undefined && hasOldLinks()) return null;
    if (hasQuorum) return pass !== null && people.wasRemoved(pass.browser) ? removed : uninvited;
    return (await this.#knowsOurSecret(links, pass)) ? null : 'not-yet';
  }

  /**
   * The leader adds members after the entry that lets them in. After a restart that entry may be in our log, and not be
   * known to be committed before they are here.
   */
  isInConfiguration(browser: HostId): boolean {
    const { people, configuration } = this.#init.member();
    return people?.wasRemoved(browser) !== true && membersOf(configuration).some((id) => hostOf(id) === browser);
  }

  /** Whether a member of that browser votes in our configuration. */
  isVoter(browser: HostId): boolean {
    return votersOf(this.#init.member().configuration).some((id) => hostOf(id) === browser);
  }

  async #knowsOurSecret(links: HostId, pass: Pass | null): Promise<boolean> {
    const { secrets, member } = this.#init;
    if (!pass?.proof || member().people?.wasRemoved(pass.browser) === true) return false;
    const expected = secrets.last && (await secrets.proofOf(secrets.last, links));
    if (!expected?.every((byte, i) => byte === pass.proof?.[i])) return false;
    this.#trusted.add(pass.browser);
    return true;
  }

  /** Resolves when the group has decided. */
  #letIn(browser: HostId, join: Join): Promise<TurnedAway | null> {
    const known = this.#waiting.get(browser);
    if (known !== undefined) return known;
    if (this.#waiting.size >= maxWaiting) return Promise.resolve(away);
    const decision = this.#decide(browser, join).finally(() => this.#waiting.delete(browser));
    this.#waiting.set(browser, decision);
    return decision;
  }

  async #decide(browser: HostId, join: Join): Promise<TurnedAway | null> {
    const { group, clock, member, act, calendar } = this.#init;
    const key = fromBase64Url(join.invite);
    if (!(await verify(key, join.proof, joinStatement(group, join)))) return uninvited;
    let isPatient = member().role !== 'leader';
    while (!this.#isClosed) {
      if (isPatient) await pause(clock, patienceMs);
      isPatient = true;
      const { people, time, hasQuorum, role } = member();
      if (people === null || !hasQuorum) continue;
      if (people.device(browser) !== null) return null;
      try {
        calendar?.review();
        // Only the leader's wall clock counts (P9), and only for an invite that has not been seen to expire.
        const wallTime = calendar?.hasExpired(join.invite) ? Infinity : role === 'leader' ? clock.wallTime() : 0;
        people.checkInvite(join.invite, { time: time ?? 0, wallTime });
        await act(join);
        return null;
      } catch (error) {
        if (member().people?.authorOf(browser)) return null;
        const isFinal = error instanceof RaftError && error.code === 'NOT_ALLOWED';
        if (isFinal) return { reason: 'invite-ended', detail: error.message };
      }
    }
    return away;
  }

  close(): void {
    this.#isClosed = true;
  }
}

interface PassFields extends Pick<Pass, 'last' | 'proof'> {
  readonly key: Uint8Array;
  readonly signature: Uint8Array;
  readonly join: Pick<Join, 'invite' | 'proof'> | null;
}

function readPass(text: string): PassFields | null {
  try {
    const fields = new FieldReader(decode(fromBase64Url(text), 2));
    return {
      key: fields.bytes(publicKeyBytes),
      signature: fields.bytes(signatureBytes),
      join: fields.takeNull() ? null : fields.record(readJoin),
      last: fields.textOrNull(isSecret),
      proof: fields.bytesOrNull(proofBytes),
    };
  } catch {
    return null;
  }
}

function readJoin(fields: FieldReader): Pick<Join, 'invite' | 'proof'> {
  return { invite: fields.text(isInvite), proof: fields.bytes(signatureBytes) };
}
