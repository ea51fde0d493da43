/** Decides whether the server hosts a group that a page registers with `POST /keep`, and has it join the group. */
import type { DecodedInvite } from '../../../identity/invite.ts';
import { noInviteKey } from '../../../features/access-control/keys/invite-key.ts';
import type { GroupId } from '../../../ids.ts';
import { deriveTopic } from '../../../identity/derived-keys.ts';
import { SerialQueue } from '../../../queue.ts';
import { refusalPhrases } from '../../../transport/refusal-phrases.ts';
import type { FormerGroup } from '../catalog/former-groups.ts';
import { backendOwner, isIncomplete } from '../catalog/group-index.ts';
import { logGroupCount } from '../groups/limit-warnings.ts';
import type { ServerDeps } from '../groups/server-deps.ts';

/** Why the server cannot host a group at the moment. The page shows the message and retries later. */
export interface KeepRefusal {
  readonly code: 'too-many-groups' | 'full' | 'invalid' | 'recovering' | 'deleted' | 'one-group' | 'unavailable';
  readonly message: string;
  /** For `full`: the reason for end users, with the sizes. */
  readonly userMessage?: string | undefined;
}

/** Counts the groups that `maxGroups` limits. */
export interface GroupQuota {
  /** Serializes registrations, so that concurrent ones cannot exceed the limit. */
  readonly registrations: SerialQueue;
  /** Returns the number of groups that an owner has registered. */
  countOf(owner: string | null): Promise<number>;
}

const deleted: KeepRefusal = { code: 'deleted', message: 'its operator has deleted the group' };
const otherSecret: KeepRefusal = {
  code: 'invalid',
  message: 'this server already hosts this group id with a different secret',
};
const replaced: KeepRefusal = {
  code: 'one-group',
  message: `it has ${refusalPhrases.expired}, and a new group has taken its namespace`,
};
const noMemory: KeepRefusal = {
  code: 'unavailable',
  message: 'it has too many groups open at the moment, and continues when others close',
};
const awaited = `the server has lost its data, and its operator ${refusalPhrases.notRestored} the backup yet`;
const { recovering } = refusalPhrases;
const lost = `the server has lost or deleted its copy, and ${recovering} from the newest one that it can find`;
const needsOperator = 'the server was restored from an incomplete backup, and its operator has to recover the group';
const unknown = `it has lost its data or ${refusalPhrases.replaced}, and the group needs a recovery`;
const oneGroup = "the application's backend has created the only group of this namespace: join it with an invite";
const rolledBack = 'its copy was cloned or rolled back, and its operator has to recover the group';

export class GroupRegistration {
  readonly #deps: ServerDeps;
  readonly #quota: GroupQuota;

  /** @param quota by default, only the groups of this database count */
  constructor(deps: ServerDeps, quota?: GroupQuota) {
    this.#deps = deps;
    this.#quota = quota ?? {
      registrations: new SerialQueue(),
      countOf: (owner) => Promise.resolve(deps.index.countOf(owner)),
    };
  }

  /**
   * Registers a group and loads it, joining with the invite if necessary.
   * @param owner a hash of the page's token, or null if it has none
   * @returns null if the server hosts the group, otherwise the refusal
   */
  async keep(invite: DecodedInvite, owner: string | null): Promise<KeepRefusal | null> {
    const { database, index, groups } = this.#deps;
    const { group: id, access, key } = invite;
    const refusal = await this.#quota.registrations.run(() => this.#register(invite, owner));
    if (refusal !== null) return refusal;
    const record = await database.group(id);
    // `noInviteKey` admits no device, and must not replace a key that does.
    const isNewKey = key !== undefined && key !== noInviteKey && key !== record?.keys?.cameBy;
    const given = { access, ...((record === null || isNewKey) && key && { key }) };
    let hosted = await groups.load(id, given);
    // A group without a record is loaded only with its invite, so its page has to register it again.
    if (record !== null && groups.isDeferred(id)) return noMemory;
    const needsInvite = hosted === null ? record === null || isNewKey : hosted.isEmpty && isNewKey;
    if (needsInvite && (await database.group(id))?.keys?.cameBy !== (key ?? null)) {
      await groups.whileUnloaded(id, () => this.#storeInvite(id, given), given);
      hosted = await groups.load(id, given);
    }
    if (index.tombstones.has(id)) return deleted;
    const entry = await index.entry(id);
    const problem = hosted === null ? groups.problemOf(id) : hosted.sizeProblem;
    if (problem?.cause === 'too-large')
      return { code: 'full', message: problem.advice, userMessage: problem.userMessage };
    if (hosted === null) {
      if (entry !== null && !isIncomplete(entry) && (await database.group(id)) === null) await index.remove(id);
      if (groups.isDeferred(id)) return noMemory;
      return { code: 'full', message: 'this server cannot store the group now: its log has the reason' };
    }
    if (hosted.group.status().quorum.reached) return null;
    if (hosted.isClone) return { code: 'recovering', message: rolledBack };
    if (entry?.restore === 'awaited') return { code: 'recovering', message: awaited };
    const isLost = entry?.restore === 'imported' || (await index.checkpoint(id)) !== null;
    if (isLost) return { code: 'recovering', message: hosted.mayRecover ? lost : needsOperator };
    // A page sends no key if its group has a server already. It never admits this one, and so cannot notice the change.
    const isStranger = hosted.isEmpty && (await database.group(id))?.keys?.cameBy === noInviteKey;
    return isStranger ? { code: 'recovering', message: unknown } : null;
  }

  /** Stores the key of a new invite, so that the member uses it even if a waiting page triggers the next load. */
  async #storeInvite(id: GroupId, { key }: Pick<DecodedInvite, 'key'>): Promise<void> {
    const { database } = this.#deps;
    const keys = (await database.group(id))?.keys;
    if (key === undefined || keys === undefined) return;
    // Delete a removed member, because it must rejoin under a new id.
    if (keys.isOut === true) await this.#deps.host.forget(id);
    else await database.updateGroup(id, { keys: { ...keys, cameBy: key } });
  }

  /** Takes a backend's expired group back as the backend's (O2). */
  async #takeBack({ group, access }: DecodedInvite, { topic }: FormerGroup): Promise<KeepRefusal | null> {
    const { index, expired } = this.#deps;
    if (topic !== null && topic !== (await deriveTopic(group, access))) return otherSecret;
    const isLatest = (): boolean => expired.group?.id === group;
    const hadSuccessor = index.hasBackendGroup;
    if (!isLatest() || !(await expired.prepareReturn())) {
      expired.reportReplaced(group);
      return replaced;
    }
    const retry = { code: 'recovering', message: lost } as const;
    // The successor's `onOpen` ends with this request, because the namespace has no group then.
    if (hadSuccessor) return retry;
    const isAllowed = (): boolean => isLatest() && !index.hasBackendGroup;
    if (!(await index.addIf(isAllowed, { group, access }, { owner: backendOwner, usedAt: null }))) return retry;
    expired.returned();
    return null;
  }

  async #register(invite: DecodedInvite, owner: string | null): Promise<KeepRefusal | null> {
    const { index, settings } = this.#deps;
    const { group, access } = invite;
    const entry = await index.entry(group);
    if (index.tombstones.has(group)) return deleted;
    if (entry !== null) {
      // The topic is derived from the secret. Accepting another secret would take the group from its members.
      const isSame = entry.topics[0] === (await deriveTopic(group, access));
      return isSame ? null : otherSecret;
    }
    const former = index.former.all.find(({ id }) => id === group);
    if (former !== undefined) return this.#takeBack(invite, former);
    const refusal = { code: 'one-group', message: oneGroup } as const;
    if (index.isBackendName) return refusal;
    const count = await this.#quota.countOf(owner);
    logGroupCount(settings, owner, count + 1);
    if (count >= settings.maxGroups) {
      const scope = owner === null ? '' : ' per token';
      return { code: 'too-many-groups', message: `this server hosts up to ${settings.maxGroups} groups${scope}` };
    }
    if (this.#deps.groups.memory?.refusesNewGroup() === true) return noMemory;
    // Write the index entry before the group. A crash in between leaves an orphaned entry, which the next start
    // removes.
    return (await index.addIf(() => !index.isBackendName, { group, access }, { owner, usedAt: null })) ? null : refusal;
  }
}
