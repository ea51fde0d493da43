/**
 * Draws log entries of every kind. Most are what a correct member would append, so that a log gets far. The others
 * combine the disguises of several kinds, lack a permission or a limit, or have damaged bytes.
 */
import type { Random } from '../../../src/core/random.ts';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { encodeOperation, type Operation } from '../../../src/features/access-control/table/operations.ts';
import type { HostId } from '../../../src/ids.ts';
import type { Proof } from '../../../src/machine/apply/command-policy.ts';
import { encodeBounded } from '../../../src/machine/data/plain-data.ts';
import { hostRegion } from '../../../src/machine/environment/host-region.ts';
import { encodeTerms } from '../../../src/machine/environment/seal.ts';
import { encodeLogCommand, encodePayload, type SessionId } from '../../../src/machine/log/log-command.ts';
import { encodeReceipt } from '../../../src/machine/log/receipt.ts';
import { type Fingerprint, tagOf, withTag } from '../../../src/machine/releases/fingerprint.ts';
import type { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import { commands, releases } from './machines.ts';

/** The replica that has applied the log so far. */
export type Progress = Pick<ReplicatedMachine<unknown, unknown, unknown>, 'version' | 'lastOf' | 'policy'>;

export interface DrawnEntry {
  readonly entry: Entry;
  readonly proof: Proof;
}

interface Draft {
  /** The part of the session between the device and the `@`, or a whole session. */
  readonly session: string;
  readonly payload: Uint8Array;
  readonly limit: number;
}

// The stored forms are spelled out, because they must not follow a change of the encoder.
const highest = 0xffff;
const users = [
  { device: 'A' as HostId, role: 'owner' },
  { device: 'B' as HostId, role: 'editor' },
  { device: 'C' as HostId, role: 'reader' },
];

const upgrade = (version: number, terms?: Uint8Array): Uint8Array =>
  encodePayload({ kind: 'upgrade', version, ...(terms && { terms }) });

export class EntryDrawer {
  readonly #random: Random;
  readonly #versions: readonly number[];
  #index = 0;

  constructor(random: Random, versions: readonly number[]) {
    this.#random = random;
    this.#versions = versions;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }

  #rarely(oneIn = 12): boolean {
    return this.#random.below(oneIn) === 0;
  }

  #releaseOf(version: number): string | undefined {
    if (this.#rarely(40)) return this.#pick([...Object.values(releases), undefined]);
    return { 1001: releases.first, 1002: releases.second }[version];
  }

  #mark(version: number): string {
    const release = this.#releaseOf(version);
    return release === undefined ? '' : `.~${release}`;
  }

  #terms(): Uint8Array {
    if (this.#rarely()) return Uint8Array.of(0xc1);
    const region = this.#pick([hostRegion(), { timeZone: 'Asia/Tokyo', locale: 'de-DE' }]);
    const options = { pinned: !this.#rarely(3), region: this.#pick(['group', 'utc', 'own'] as const) };
    return encodeTerms({ ...region, seed: [1, 2], options: this.#rarely(3) ? options : null });
  }

  #draft(running: number, hasRoles: boolean): Draft {
    const next = this.#versions.find((version) => version > running) ?? running;
    const operation = (session: string, given: Operation): Draft => ({
      session,
      payload: encodePayload({
        kind: 'access-control',
        version: this.#pick([1, running]),
        body: encodeOperation(given),
      }),
      limit: running,
    });
    const command = (): Draft => {
      const plain = encodeBounded(this.#pick(commands));
      const release = this.#releaseOf(running);
      const body = release === undefined ? plain : withTag(tagOf(release as Fingerprint), plain);
      const version = this.#rarely(30) ? this.#pick([1, next, highest]) : running;
      return {
        session: `.tab${this.#mark(running)}`,
        payload: encodePayload({ kind: 'command', version, body }),
        limit: running,
      };
    };
    if (!this.#rarely(3)) return command();
    return this.#pick<() => Draft>([
      () => ({ session: `.seal${running}`, payload: upgrade(highest), limit: highest }),
      () => ({ session: `.seal${running}`, payload: upgrade(highest), limit: highest }),
      () => ({ session: `.seal${running}`, payload: upgrade(running, this.#terms()), limit: running }),
      () => ({ session: `.seal${running}`, payload: upgrade(running, this.#terms()), limit: running }),
      () => ({
        session: `.tab${this.#mark(next)}`,
        payload: upgrade(next, this.#rarely(2) ? this.#terms() : undefined),
        limit: next,
      }),
      () => ({ session: 'restore@0', payload: upgrade(next), limit: this.#pick([running, next]) }),
      () => ({ session: '.tab', payload: upgrade(0xfff0 + this.#random.below(10)), limit: highest }),
      () => ({
        session: `${this.#mark(running)}.due${this.#pick([running, next])}`,
        payload: upgrade(highest),
        limit: highest,
      }),
      () => ({ session: this.#pick(['.halt', '.halt2']), payload: upgrade(highest), limit: highest }),
      () => ({ session: 'due@zzzzzzzzzz', payload: Uint8Array.of(5), limit: running }),
      () => ({ session: 'due@zzzzzzzzzz', payload: Uint8Array.of(5), limit: running }),
      () => ({
        session: '.receipt.seal0',
        payload: encodeReceipt({ index: this.#index || 1, time: 0, form: running, digest: 1, sender: 'author' }),
        limit: running,
      }),
      () => ({ session: 'time@0', payload: new Uint8Array(0), limit: 1 }),
      () => operation('people@0', { kind: 'begin', users, invites: [] }),
      () =>
        hasRoles
          ? operation('.tab', { kind: 'name', name: 'Ann' })
          : operation('people@0', { kind: 'begin', users, invites: [] }),
      () => operation('.tab', this.#pick([{ kind: 'accounts' }, { kind: 'erasures' }] as Operation[])),
    ])();
  }

  /** Returns a draft with the session, the payload or the limit of others. */
  #forged(draft: Draft, running: number, hasRoles: boolean): Draft {
    const other = this.#draft(running, hasRoles);
    return this.#pick<Draft>([
      { ...draft, session: other.session },
      { ...draft, session: draft.session + other.session.replace(/@.*/, '') },
      { ...draft, payload: other.payload },
      { ...draft, payload: Uint8Array.of(...draft.payload, ...this.#terms()) },
      { ...draft, limit: this.#pick([1, running, highest]) },
    ]);
  }

  next(progress: Progress): DrawnEntry {
    const index = ++this.#index;
    const running = progress.version ?? this.#versions[this.#rarely(4) ? this.#versions.length - 1 : 0] ?? 1;
    const hasRoles = progress.policy.isEnabled === true;
    const honest = this.#draft(running, hasRoles);
    const { payload: plain, limit, session: name } = this.#rarely(8) ? this.#forged(honest, running, hasRoles) : honest;
    const device = this.#pick(['A', 'A', 'A', 'A', 'B', 'C', 'D']);
    // With roles, a session must be opened after its device was admitted.
    const session = (name.includes('@') ? name : `${device}${name}@${hasRoles ? 'zz' : '0'}`) as SessionId;
    const isSigned = (hasRoles && !name.includes('@')) !== this.#rarely(30);
    const payload = isSigned ? Uint8Array.of(3, ...new Uint8Array(96), ...plain) : plain;
    const sequence = Math.max(1, progress.lastOf(session) + (this.#rarely() ? this.#pick([0, 2]) : 1));
    const header = { elapsedMs: 1000, wallTime: 1000 * index, versionLimit: limit, proposer: `${device}.1` as NodeId };
    let data = encodeLogCommand({ ...header, session, sequence, known: this.#random.below(sequence), payload });
    if (this.#rarely(40)) data = data.slice(0, this.#random.below(data.length));
    if (this.#rarely(40)) data[this.#random.below(data.length || 1)] = this.#random.below(256);
    const proof = this.#rarely(60) ? this.#pick(['none', 'device'] as const) : isSigned ? 'device' : 'none';
    return { entry: { index, term: 1, kind: this.#rarely(50) ? 'empty' : 'command', data }, proof };
  }

  /** Returns the entry in which a recovery carries the permissions into its generation. */
  recovery(table: Uint8Array, versionLimit: number): DrawnEntry {
    const index = ++this.#index;
    const payload = encodePayload({ kind: 'access-control', version: 1, body: table });
    const header = {
      elapsedMs: 0,
      wallTime: 1000 * index,
      versionLimit,
      proposer: 'A.1' as NodeId,
      sequence: 1,
      known: 0,
    };
    const data = encodeLogCommand({ ...header, session: 'restore@0' as SessionId, payload });
    return { entry: { index, term: 1, kind: 'command', data }, proof: 'recovery' };
  }
}
