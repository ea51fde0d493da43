/** Verifies the signatures of a stored log, and finds the generation that it was written in. */
import type { Entry, Index } from '../../core/types.ts';
import { type Generation, recoveryBefore, signedGroup } from '../../identity/group-generation.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import { carriesRights, isMerge, rightsEntryOffset } from '../../identity/rights-recovery.ts';
import type { GroupId } from '../../ids.ts';
import type { Proof } from '../../machine/apply/command-policy.ts';
import { dueSession } from '../../machine/log/disguises.ts';
import { sessionId } from '../../machine/log/log-command.ts';
import { WebCryptoKeys } from './keys/device-keys.ts';
import { authenticateEntry, headOf } from './member/entry-proofs.ts';
import { AccessTable } from './table/access-table.ts';

export interface VerifiedLog {
  readonly generation: Generation;
  readonly proofs: ReadonlyMap<Index, Proof>;
  /** The entries whose signature is invalid. */
  readonly unverified: readonly Index[];
}

/** Its methods throw RaftError NOT_SUPPORTED if Web Crypto fails. */
export class LogVerifier {
  readonly #group: GroupId;
  readonly #keys: WebCryptoKeys;
  readonly #table = new AccessTable();
  readonly #failure: Promise<never>;

  constructor(signer: HostSigner, group: GroupId) {
    const { promise, reject: fail } = Promise.withResolvers<never>();
    this.#failure = promise;
    this.#keys = new WebCryptoKeys(signer, { pause: () => Promise.resolve(), failed: fail });
    this.#group = group;
  }

  /**
   * Verifies a log in the generation `recorded`, or with its recoveries at other positions if more signatures are valid
   * then. Releases before 1.0 have recorded the positions to which a later rollback had moved them.
   */
  verify(entries: readonly Entry[], recorded: Generation): Promise<VerifiedLog> {
    const verify = async (): Promise<VerifiedLog> => {
      const asRecorded = await this.#verifyIn(recorded, entries);
      if (asRecorded.unverified.length === 0) return asRecorded;
      const located = await this.#verifyIn(await this.#locate(recorded, entries), entries);
      return located.unverified.length < asRecorded.unverified.length ? located : asRecorded;
    };
    return Promise.race([verify(), this.#failure]);
  }

  async #verifyIn(generation: Generation, entries: readonly Entry[]): Promise<VerifiedLog> {
    const group = signedGroup(this.#group, generation);
    const generationAt = (index: Index): string => recoveryBefore(generation, index);
    const prove = async (entry: Entry): Promise<[Index, Proof]> => [
      entry.index,
      await this.#prove(entry, group, generationAt),
    ];
    const proofs = new Map(await Promise.all(entries.map(prove)));
    const unverified = entries.filter((entry) => proofs.get(entry.index) === 'none' && headOf(entry)?.isSigned);
    return { generation, proofs, unverified: unverified.map(({ index }) => index) };
  }

  #prove(entry: Entry, group: GroupId, generationAt: (index: Index) => string): Promise<Proof> {
    const context = { table: this.#table, keys: this.#keys, group, generationAt };
    return new Promise((done) => authenticateEntry(context, entry, done));
  }

  /**
   * Places each recovery before the first entry that needs it. A signature names its recovery, and the entry with a
   * server's permissions names its position. Recoveries that no entry needs are placed with the next one.
   */
  async #locate(recorded: Generation, entries: readonly Entry[]): Promise<Generation> {
    const group = signedGroup(this.#group, recorded);
    const ids: readonly string[] = recorded.flatMap(({ id, index }) => (index === 0 ? [] : [id]));
    const positions: Index[] = [];
    const placeThrough = (id: string | undefined, position: Index): void => {
      while (id !== undefined && positions.length <= ids.indexOf(id)) positions.push(position);
    };
    /** The position of the last recovery with permissions, until a signed entry follows it. */
    let serverWritesFrom: Index | null = null;
    for (const entry of entries) {
      const head = headOf(entry);
      if (head === null) continue;
      const current = ids[positions.length - 1] ?? '';
      const later = ids.slice(positions.length);
      const position = entry.index - rightsEntryOffset;
      if (head.isSigned) {
        serverWritesFrom = null;
        placeThrough(await this.#signedFor(entry, group, [current, ...later]), entry.index - 1);
      } else if (head.session === sessionId('restore', position)) {
        serverWritesFrom = position;
        const withRights = later.find((id) => carriesRights(id) || isMerge(id));
        placeThrough(withRights, position);
      } else if (serverWritesFrom !== null && !isMerge(current) && head.session !== dueSession) {
        // Only a merge has unsigned commands after its permissions.
        placeThrough(later.find(isMerge), serverWritesFrom);
      }
    }
    const end = entries.at(-1)?.index ?? 0;
    return recorded.map((recovery) =>
      recovery.index === 0 ? recovery : { ...recovery, index: positions[ids.indexOf(recovery.id)] ?? end },
    );
  }

  async #signedFor(entry: Entry, group: GroupId, recoveries: readonly string[]): Promise<string | undefined> {
    for (const id of recoveries) if ((await this.#prove(entry, group, () => id)) !== 'none') return id;
    return undefined;
  }
}
