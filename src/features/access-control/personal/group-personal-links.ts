/** Implements `personalLinks(group)`. */
import { RaftError } from '../../../errors.ts';
import { type CallOptions, throwIfAborted, validateCallOptions } from '../../../group/calls.ts';
import { Opaque } from '../../../group/opaque.ts';
import type { LinkSteps, NewPersonalLink, PersonalLinkEntry, PersonalLinks } from '../../../group/personal-links.ts';
import type { EndedInvite } from '../../../group/users.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import { randomOf } from '../../../host/platform.ts';
import { encodeInvite } from '../../../identity/invite.ts';
import { newPersonalKey } from '../../../identity/personal-key.ts';
import type { HostId } from '../../../ids.ts';
import { SerialQueue } from '../../../queue.ts';
import { newInviteKey } from '../keys/invite-key.ts';
import { quietly } from '../member-calls.ts';
import { tableOf } from '../member/access-policy.ts';
import type { ReplicaView } from '../replica-view.ts';
import type { AccessTable } from '../table/access-table.ts';
import { encodeOperation, tableLimits } from '../table/operations.ts';
import { browserToDrop, enrolment, maxEnrolmentAttempts, mayHaveLink } from './link-devices.ts';
import { LinkHolders, linksIn } from './link-holders.ts';

/** Bounds `GroupRecord.unreceivedLinks`. The group lists no more devices of one user. */
const maxUnreceived = tableLimits.devicesOfUser;

/** Joins the results of consecutive removals. The later one has also ended the replacements of the earlier one. */
function mergeEnded(earlier: readonly EndedInvite[], later: readonly EndedInvite[]): readonly EndedInvite[] {
  const replaces = (next: EndedInvite, { newLink }: EndedInvite): boolean => newLink !== null && next.link === newLink;
  return [
    ...earlier.map((ended) => ({ ...ended, newLink: (later.find((next) => replaces(next, ended)) ?? ended).newLink })),
    ...later.filter((next) => !earlier.some((ended) => replaces(next, ended))),
  ];
}

/** A removal that was sent, or is in the outbox, can still end the link that the user has. */
function unfinishedReplacement(cause: RaftError): RaftError {
  const { code, message, outcome, settled } = cause;
  return new RaftError(code, `the earlier personal link may still end, so call \`create\` again: ${message}`, {
    cause,
    outcome,
    ...(settled && { settled }),
    userMessage: 'You did not get a new personal link, and your old one may have stopped working. Create a new one.',
  });
}

export class GroupPersonalLinks extends Opaque implements PersonalLinks, LinkSteps {
  onCreation: LinkSteps['onCreation'] = null;
  readonly #context: FeatureContext;
  readonly #replica: ReplicaView;
  readonly #holders: LinkHolders;
  readonly #receipts = new SerialQueue();
  #list: readonly PersonalLinkEntry[] = [];

  constructor(context: FeatureContext, replica: ReplicaView) {
    super();
    this.#context = context;
    this.#replica = replica;
    this.#holders = new LinkHolders(context);
  }

  get list(): readonly PersonalLinkEntry[] {
    const { member } = this.#context.replicas.visible;
    const table = tableOf(member);
    const links = table === null ? [] : linksIn(table, member.configuration, this.#replica.device);
    const held = this.#holders.hold(links.map(({ since }) => since));
    const list = links.map(({ device, user }, place) => ({ device, user, isReplicated: held[place] === true }));
    if (JSON.stringify(list) !== JSON.stringify(this.#list)) this.#list = list;
    return this.#list;
  }

  async create(options: CallOptions = {}): Promise<NewPersonalLink> {
    const { clock } = this.#context.platform;
    const call = validateCallOptions(options);
    const deadline = clock.now() + (call.timeoutMs ?? Infinity);
    const rest = (): CallOptions =>
      deadline === Infinity ? call : { ...call, timeoutMs: Math.max(1, Math.floor(deadline - clock.now())) };
    const added = await this.add(rest, deadline);
    const ended = await this.endBefore(added.device, rest).catch((error: unknown) => {
      throw error instanceof RaftError ? unfinishedReplacement(error) : error;
    });
    await this.received(added.device);
    this.onCreation?.(added.device);
    return { ...added, endedInvites: mergeEnded(added.endedInvites, ended) };
  }

  async add(rest: () => CallOptions = () => ({}), deadline?: number): Promise<NewPersonalLink> {
    const { group, record, platform, replicas } = this.#context;
    // Without a leader, the operations would wait in the queue, and later add a link that nobody has received.
    await group.barrier(rest());
    if (!mayHaveLink(this.#table(), this.#replica.device)) {
      throw new RaftError('NOT_ALLOWED', 'an account or a server has no personal link: sign in on the other device');
    }
    // The search for a key can take seconds. After the deadline, an enrolment would add a link that nobody receives.
    const checkWanted = (): void => {
      throwIfAborted(rest().signal);
      replicas.checkOpen();
      if (deadline === undefined || platform.clock.now() < deadline) return;
      throw new RaftError('TIMEOUT', 'no personal link was created in time: allow several seconds to generate its key');
    };
    const { personalKey, device } = await newPersonalKey(record.group, randomOf(platform), checkWanted);
    // The group may have moved to another address since it was opened.
    const { access, signaling } = (await platform.database.group(record.group)) ?? record;
    await this.#updateUnreceived((links) => [...links, device].slice(-maxUnreceived));
    checkWanted();
    this.onCreation?.(null);
    const endedInvites = await this.#enrol(device, rest);
    return { link: encodeInvite({ group: record.group, access, signaling, personalKey }), device, endedInvites };
  }

  async received(link: HostId): Promise<void> {
    // The link works although the write has failed. A sign-out then only warns without need.
    await this.#updateUnreceived((links) => links.filter((other) => other !== link)).catch(() => undefined);
  }

  #updateUnreceived(change: (links: readonly HostId[]) => readonly HostId[]): Promise<void> {
    const { platform, record } = this.#context;
    return this.#receipts.run(async () => {
      const stored = await platform.database.group(record.group);
      await platform.database.updateGroup(record.group, { unreceivedLinks: change(stored?.unreceivedLinks ?? []) });
    });
  }

  async endBefore(device: HostId, call: () => CallOptions): Promise<readonly EndedInvite[]> {
    let ended: readonly EndedInvite[] = [];
    for (const earlier of this.#linksBefore(device)) ended = mergeEnded(ended, await this.#remove(earlier, call()));
    return ended;
  }

  #table(): AccessTable {
    const table = tableOf(this.#context.replicas.visible.member);
    if (table?.isEnabled === true) return table;
    throw new RaftError('VERSION_NOT_IN_FORCE', 'access control is off: upgrade to a version with `may` first');
  }

  async #enrol(device: HostId, rest: () => CallOptions): Promise<readonly EndedInvite[]> {
    const { group, platform } = this.#context;
    let ended: readonly EndedInvite[] = [];
    for (let attempt = 1; ; attempt++) {
      const dropped = browserToDrop(this.#table(), this.#replica);
      if (dropped !== undefined) ended = mergeEnded(ended, await this.#remove(dropped, rest()));
      const operations = await enrolment(group.id, newInviteKey(randomOf(platform)), device);
      try {
        await Promise.all(operations.map((one) => group.control.proposing.proposeSystem(encodeOperation(one), rest())));
        return ended;
      } catch (error) {
        const isRefused = error instanceof RaftError && error.code === 'NOT_ALLOWED';
        if (!isRefused || attempt === maxEnrolmentAttempts) throw error;
      }
    }
  }

  /** Leaves out later links, so that concurrent calls do not end each other's. */
  #linksBefore(link: HostId): readonly HostId[] {
    const table = this.#table();
    const added = table.device(link);
    return this.list
      .filter(({ user, device }) => user === added?.user && (table.device(device)?.since ?? Infinity) < added.since)
      .map(({ device }) => device);
  }

  async #remove(device: HostId, call: CallOptions): Promise<readonly EndedInvite[]> {
    try {
      return await this.#context.group.users.removeDevice(device, quietly(call));
    } catch (error) {
      // A concurrent call has removed it.
      if (this.#table().device(device) === null) return [];
      throw error;
    }
  }
}
