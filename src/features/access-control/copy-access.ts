/**
 * Decides whose a copy is, and who has written its commands. A copy has no server that could check a sign-in, so it
 * opens only while its group is stored for the same account, or while neither has one (P46).
 */
import type { Entry, Index } from '../../core/types.ts';
import {
  type CopyAuthor,
  type CopyLog,
  type CopyVerifier,
  readCopyLog,
  type VerifiedCopy,
} from '../../host/copy-reading.ts';
import { RaftError } from '../../errors.ts';
import { deleteStored } from '../../host/delete-stored.ts';
import type { OpeningGroup } from '../../host/feature.ts';
import { copiedFrom, type Generation, signedGroup } from '../../identity/group-generation.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import type { GroupId, HostId, PersonId } from '../../ids.ts';
import { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { sharedSections } from '../../machine/snapshot/snapshot-stream.ts';
import { statelessMachine } from '../../machine/define/stateless-machine.ts';
import type { Database, GroupRecord } from '../../storage/database.ts';
import { LogVerifier } from './log-verifier.ts';
import { operationIn } from './member/command-gate.ts';
import { headOf } from './member/entry-proofs.ts';
import { AccessTable } from './table/access-table.ts';
import { deviceOf } from './table/operations.ts';

/** A copy that is `unknown` opens for nobody. */
type Holder = { readonly account: PersonId | undefined } | 'unknown';

interface Inspection extends VerifiedCopy {
  readonly generation: Generation;
  readonly holder: Holder;
}

/** How a copy is opened as a group. */
export interface OpenedCopy {
  readonly generation: Generation;
  readonly account: PersonId | undefined;
}

const isHeldBy = (holder: Holder, account: PersonId | undefined): boolean =>
  holder !== 'unknown' && holder.account === account;

/** Returns the user that a device had at an entry, unless the table has changed that since. */
function authorAt(table: AccessTable, device: HostId, index: Index): CopyAuthor | null {
  const listed = table.device(device);
  const user = listed === null || listed.since > index ? null : table.user(listed.user);
  if (!user) return null;
  return { id: user.id, name: user.name === '' ? table.accountOf(device) : user.name };
}

function isSignIn(entry: Entry, device: HostId): boolean {
  const head = headOf(entry);
  const operation = head && operationIn(entry.data.subarray(head.payloadAt));
  return operation?.kind === 'sign-in' && operation.device === device;
}

async function inspect(database: Database, signer: HostSigner, copy: GroupRecord, log: CopyLog): Promise<Inspection> {
  const { entries, snapshot } = log;
  const recorded = await recordedGeneration(database, copy);
  const { generation, proofs, unverified } = await new LogVerifier(signer, copy.group).verify(entries, recorded);
  const table = new AccessTable();
  const machine = new ReplicatedMachine(statelessMachine, undefined, table);
  if (snapshot !== null) machine.restore(snapshot.sections.slice(0, sharedSections));
  const authors = new Map<Index, CopyAuthor>();
  const afterRemoval = new Set<Index>();
  const currentHolder = (): Holder | null =>
    table.device(signer.id) === null ? null : { account: table.accountOf(signer.id) ?? undefined };
  let lastHolder = currentHolder();
  for (const entry of entries) {
    const proof = proofs.get(entry.index) ?? 'none';
    const head = proof === 'none' ? null : headOf(entry);
    const author = head && authorAt(table, deviceOf(head.session), entry.index);
    if (author !== null) authors.set(entry.index, author);
    // An unverified entry might have readmitted the device.
    const removedAt = head && unverified.length === 0 ? table.removedAt(deviceOf(head.session)) : null;
    if (removedAt !== null && removedAt < entry.index) afterRemoval.add(entry.index);
    if (entry.index > (snapshot?.index ?? 0)) machine.apply(entry, proof);
    lastHolder = currentHolder() ?? lastHolder;
  }
  // A user can choose a name after writing.
  for (const [index, { id }] of authors) {
    const name = table.user(id)?.name ?? '';
    if (name !== '') authors.set(index, { id, name });
  }
  // Had it been valid, such an entry could have given this browser to another user.
  const hasUnverifiedSignIn = entries.some((entry) => proofs.get(entry.index) === 'none' && isSignIn(entry, signer.id));
  const ofAccounts = hasUnverifiedSignIn || lastHolder === null ? 'unknown' : lastHolder;
  const fromLog = table.backend === null && !hasUnverifiedSignIn ? { account: undefined } : ofAccounts;
  const holder = copy.replaced ? { account: copy.replaced.account } : fromLog;
  const newPolicy = (): AccessTable => new AccessTable();
  const isRepaired = generation !== copy.generation;
  return { generation, isRepaired, proofs, unverified, authors, afterRemoval, holder, newPolicy };
}

/** A member that had no keys yet has left a copy without a generation. Its group's has the same recoveries. */
async function recordedGeneration(database: Database, { generation, origin }: GroupRecord): Promise<Generation> {
  if (generation !== undefined || origin === undefined) return generation ?? [];
  return copiedFrom(origin.group, (await database.group(origin.group))?.generation);
}

export class CopyAccess implements CopyVerifier {
  readonly #opening: OpeningGroup;
  readonly #signer: HostSigner;
  /** Copies are listed often, and finding the user of an old one takes a replay. */
  readonly #holders = new Map<GroupId, Holder>();

  constructor(opening: OpeningGroup, signer: HostSigner) {
    this.#opening = opening;
    this.#signer = signer;
  }

  verify(copy: GroupRecord, log: CopyLog): Promise<VerifiedCopy> {
    return inspect(this.#opening.platform.database, this.#signer, copy, log);
  }

  async isOwn(copy: GroupRecord): Promise<boolean> {
    const { account } = this.#opening.record;
    try {
      return isHeldBy(await this.#holderOf(copy), account);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== 'STORAGE_CORRUPT') throw error;
      // Without accounts, the user must still learn of a damaged copy.
      return account === undefined;
    }
  }

  async #holderOf(copy: GroupRecord): Promise<Holder> {
    // Accounts need a server.
    if (copy.replaced || copy.origin?.serverKey === null) return { account: copy.replaced?.account };
    const { database } = this.#opening.platform;
    const known = this.#holders.get(copy.group);
    const holder = known ?? (await inspect(database, this.#signer, copy, await readCopyLog(database, copy))).holder;
    this.#holders.set(copy.group, holder);
    return holder;
  }
}

/**
 * Completes a change of account for the copies from before 1.0, which name their user only in their log. They are still
 * there if the previous user has forgotten the group. A member that was opened before is no change of account.
 * @throws RaftError STORAGE_FAILED
 */
export async function deleteOldCopiesOfOthers({ record, platform }: OpeningGroup, signer: HostSigner): Promise<void> {
  if (record.account === undefined || record.usedAt !== undefined) return;
  const { database } = platform;
  for (const copy of await database.groups()) {
    if (copy.origin?.group !== record.group || copy.replaced) continue;
    const account = await accountInLog(database, signer, copy);
    if (account !== undefined && account !== record.account) await deleteStored(platform, 'accountChange', copy.group);
  }
}

/** Resolves with undefined if the log shows no account, or cannot be read. Such a copy opens for no account. */
async function accountInLog(database: Database, signer: HostSigner, copy: GroupRecord): Promise<PersonId | undefined> {
  try {
    const { holder } = await inspect(database, signer, copy, await readCopyLog(database, copy));
    return holder === 'unknown' ? undefined : holder.account;
  } catch (error) {
    if (error instanceof RaftError && error.code === 'STORAGE_FAILED') throw error;
    return undefined;
  }
}

/**
 * Checks a copy that is about to be opened as a group. Returns null for any other group.
 * @throws RaftError NOT_ALLOWED if the copy is not known to belong to this browser's user; STORAGE_FAILED,
 *   STORAGE_CORRUPT
 */
export async function admitToCopy({ record, platform }: OpeningGroup, signer: HostSigner): Promise<OpenedCopy | null> {
  const { database } = platform;
  const { group, origin, signaling, generation: recorded } = record;
  const source = origin?.group ?? signedGroup(group, recorded);
  if (source === group || signaling !== null) return null;
  const { account } = (await database.group(source)) ?? {};
  // The copies of 0.3.0 have no `origin`, and look like a file that was imported under a new id.
  if (origin === undefined && account === undefined) return null;
  const { holder, generation } = await inspect(database, signer, record, await readCopyLog(database, record));
  if (isHeldBy(holder, account)) return { generation, account };
  if (origin === undefined) return null;
  throw new RaftError(
    'NOT_ALLOWED',
    `this copy opens only for its own user: sign in as that user, and open the group ${source} first`,
    {
      userMessage: 'This belongs to somebody else who has used this device, or you need to sign in again.',
    },
  );
}
