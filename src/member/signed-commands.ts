/**
 * The signatures of a group with people (P2, P3). This member's commands are signed before they are sent. Those of all
 * others are checked when their entries arrive, so that the answer is mostly there when they are committed; entries
 * that are committed wait for it, in order. Only groups whose machine has `may` load this file.
 */
import type { Clock } from '../clock.ts';
import { membersOf } from '../core/configuration.ts';
import type { Raft } from '../core/raft.ts';
import type { Entry, Index, NodeId } from '../core/types.ts';
import { type HostId, hostOf } from '../ids.ts';
import { type DecodedHead, encodePayload, proofBytes, type SessionId, signedMark } from '../machine/log-command.ts';
import { ReplicatedMachine } from '../machine/replicated-machine.ts';
import { anyMachine } from '../machine/stateless-machine.ts';
import { commandStatement, type InviteTerms, type Proof } from '../people/operations.ts';
import type { Role } from '../people/rules.ts';
import { PeopleTable } from '../people/table.ts';
import { Queue } from '../queue.ts';
import { admitCommands, type MissedTime } from './command-gate.ts';
import { proveEntry } from './entry-proofs.ts';
import type { Peers } from './peer-reports.ts';
import type { PeopleVotes } from './people-votes.ts';
import type { ProposalBatch } from './proposal-queue.ts';

/** Ed25519. The answers may come later: WebCrypto takes its time. */
export interface DeviceKeys {
  readonly device: HostId;
  /** Calls back with the public key of the device and its signature, one after the other. */
  sign(statement: Uint8Array, signed: (proof: Uint8Array) => void): void;
  /** Calls back with the device that has this key; null if it has not signed the statement. */
  check(key: Uint8Array, signature: Uint8Array, statement: Uint8Array, checked: (signer: HostId | null) => void): void;
}

/** What a host gives to a member whose machine has `may`. */
export interface PeopleInit {
  /** Without people: these come from the log, or with a snapshot. */
  readonly table: PeopleTable;
  readonly keys: DeviceKeys;
  readonly group: string;
  /** The id of the last recovery of the group before this entry; empty for none. */
  readonly generationAt: (index: Index) => string;
  /** The invites with which people begin. Null for a member that may not write. */
  readonly founding: (() => readonly InviteTerms[]) | null;
  readonly missedTime?: MissedTime;
  readonly SignedCommands: typeof SignedCommands;
  readonly PeopleVotes: typeof PeopleVotes;
}

interface SignedCommandsInit extends PeopleInit {
  readonly raft: Pick<Raft, 'configuration' | 'entryAt' | 'appliedIndex' | 'lastIndex'>;
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'awaitsPeople' | 'version' | 'shared'>;
  readonly peers: Pick<Peers, 'isAlwaysOn' | 'isAwaitingReportOf' | 'leadersVersionLimit'>;
  readonly clock: Pick<Clock, 'now'>;
  /** Commands were signed, and can be sent. */
  readonly signed: () => void;
  /** The first of the entries that wait can be applied. */
  readonly checked: () => void;
}

/** How long a member waits for people to begin before it asks for that again. */
const beginAgainMs = 200;

/** Its one command needs no place in a session: people begin only once. */
const founding = 'people@0' as SessionId;

interface SignedCommand {
  readonly payload: Uint8Array;
  /** Null while it is being signed. */
  bytes: Uint8Array | null;
}

export class SignedCommands {
  readonly #init: SignedCommandsInit;
  /** What is proven of the entries in the log; null while a signature is being checked. */
  readonly #proofs = new WeakMap<Entry, { proof: Proof | null }>();
  /** Committed entries from the first one on whose signature is not checked yet. */
  readonly #waiting: Queue<Entry> = new Queue();
  /** Our commands of one session and generation, by their sequence. */
  readonly #signed = new Map<number, SignedCommand>();
  #signedFor = '';
  #signing = 0;
  #beginAgainAt = 0;

  constructor(init: SignedCommandsInit) {
    this.#init = init;
  }

  /** The group is to have people, and has none yet. */
  get isAwaitingPeople(): boolean {
    const { machine, peers } = this.#init;
    return machine.awaitsPeople(peers.leadersVersionLimit);
  }

  /**
   * Whether commands of this member would count now: else they wait. Has people begin, if that is due.
   * @param send sends a command to the leader
   */
  prepare(send: (batch: ProposalBatch) => boolean): boolean {
    const { table, keys, machine, peers } = this.#init;
    if (table.hasBegun) return table.device(keys.device) !== null;
    const begin = this.#begin();
    if (begin !== null) send(begin);
    return !this.isAwaitingPeople && (machine.version !== null || peers.leadersVersionLimit > 0);
  }

  /** P15: lets people begin with all members, if that is due. Null when it is not, or was asked for just now. */
  #begin(): ProposalBatch | null {
    const { table, keys, raft, peers, clock, founding: invites } = this.#init;
    if (invites === null || !this.isAwaitingPeople || clock.now() < this.#beginAgainAt) return null;
    this.#beginAgainAt = clock.now() + beginAgainMs;
    const { configuration } = raft;
    const roles = new Map<HostId, Role>([[keys.device, 'owner']]);
    for (const id of membersOf(configuration)) {
      const role = configuration.readers.includes(id) ? 'reader' : peers.isAlwaysOn(id) ? 'server' : 'owner';
      // A browser may have had several members.
      if (role === 'owner' || !roles.has(hostOf(id))) roles.set(hostOf(id), role);
    }
    const people = [...roles].map(([device, role]) => ({ device, role }));
    const body = table.write({ kind: 'begin', people, invites: invites() });
    const payloads = [encodePayload({ kind: 'people', version: 1, body })];
    return { session: founding, sequence: 1, known: 0, payloads };
  }

  /** The commands of a batch that are signed, from the first one on. The others are signed now, and sent later. */
  sign({ session, sequence, known, payloads }: ProposalBatch): Uint8Array[] {
    const { table, keys, group, generationAt, signed } = this.#init;
    if (!table.hasBegun) return [...payloads];
    const generation = generationAt(Number.POSITIVE_INFINITY);
    if (this.#signedFor !== session + generation) this.#signed.clear();
    this.#signedFor = session + generation;
    for (const number of this.#signed.keys()) if (number <= known) this.#signed.delete(number);
    const commands = payloads.map((payload, i) => {
      const place = { session, sequence: sequence + i };
      const before = this.#signed.get(place.sequence);
      // A command that was not sent may have been withdrawn, and the next one has its number; or it was
      // converted to another version.
      if (before?.payload === payload) return before;
      const command: SignedCommand = { payload, bytes: null };
      this.#signed.set(place.sequence, command);
      this.#signing++;
      keys.sign(commandStatement(group, generation, place, payload), (proof) => {
        command.bytes = new Uint8Array(1 + proofBytes + payload.byteLength);
        command.bytes[0] = signedMark;
        command.bytes.set(proof, 1);
        command.bytes.set(payload, 1 + proofBytes);
        // All at once, in one message.
        if (--this.#signing === 0) signed();
      });
      return command;
    });
    const ready: Uint8Array[] = [];
    for (const { bytes } of commands) {
      if (bytes === null) break;
      ready.push(bytes);
    }
    return ready;
  }

  /** Entries have come into the log. */
  arrived(entries: readonly Entry[]): void {
    for (const entry of entries) this.#check(entry);
  }

  /** See `admitCommands`. */
  admit(proposer: NodeId, payloads: readonly Uint8Array[]): number | null {
    return admitCommands(this.#init, proposer, payloads);
  }

  /** Takes the next committed entries, and returns those that can be applied now, in order. */
  pass(committed: readonly Entry[]): readonly Entry[] {
    for (const entry of committed) {
      this.#check(entry);
      this.#waiting.push(entry);
    }
    const ready: Entry[] = [];
    for (let next = this.#waiting.at(0); next !== undefined; next = this.#waiting.at(0)) {
      // A snapshot may have taken the place of entries that waited.
      const isInLog = this.#init.raft.entryAt(next.index) === next;
      if (isInLog && this.#proofs.get(next)?.proof === null) break;
      this.#waiting.shift();
      if (isInLog) ready.push(next);
    }
    return ready;
  }

  /** What is proven of an entry that was passed. */
  proofOf(entry: Entry): Proof {
    return this.#proofs.get(entry)?.proof ?? 'none';
  }

  /**
   * The people after all that this member has stored (P14): it may not know yet what of it is committed. Null while
   * signatures are being checked.
   */
  peopleAfterAll(): PeopleTable | null {
    const { raft, table, machine } = this.#init;
    const entries: Entry[] = [];
    for (let index = raft.appliedIndex + 1; index <= raft.lastIndex; index++) {
      const entry = raft.entryAt(index);
      // A snapshot is being restored.
      if (entry === undefined) return null;
      this.#check(entry);
      entries.push(entry);
    }
    if (entries.some((entry) => this.#proofs.get(entry)?.proof === null)) return null;
    const people = new PeopleTable(table.rules);
    const ahead = new ReplicatedMachine(anyMachine, undefined, people);
    ahead.restore(machine.shared());
    for (const entry of entries) ahead.apply(entry, this.proofOf(entry));
    return people;
  }

  #check(entry: Entry): void {
    if (this.#proofs.has(entry)) return;
    const found: { proof: Proof | null } = { proof: null };
    this.#proofs.set(entry, found);
    const proven = (proof: Proof): void => {
      found.proof = proof;
      if (this.#waiting.at(0) === entry) this.#init.checked();
    };
    proveEntry(this.#init, entry, proven, (head, generation) => this.#isOurs(head, entry.data, generation));
  }

  /** Whether this member has signed a command itself just now. */
  #isOurs({ session, sequence, payloadAt }: DecodedHead, data: Uint8Array, generation: string): boolean {
    const bytes = this.#signedFor === session + generation ? (this.#signed.get(sequence)?.bytes ?? null) : null;
    const start = payloadAt - proofBytes - 1;
    if (bytes?.byteLength !== data.byteLength - start) return false;
    // `every` takes several times as long, for each command.
    for (let i = 0; i < bytes.byteLength; i++) if (bytes[i] !== data[start + i]) return false;
    return true;
  }
}
