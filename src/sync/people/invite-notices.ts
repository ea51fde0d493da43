/**
 * Hands an owner the invite links that replace ended ones, offers one to an owner whose browser has none, and offers to
 * end an old link that admits owners.
 */
import type { OwnerFacts } from '../../group/personal-links.ts';
import type { EndedInvite, Invite } from '../../group/users.ts';
import type { SyncContext } from '../context.ts';
import type { SyncNotice } from '../types.ts';
import type { Reminders } from './reminders.ts';
import { ShownLink } from './shown-link.ts';

const isForPeople = ({ isForDevice, role }: Invite): boolean => !isForDevice && role !== 'server';

const isUnlimited = ({ uses, until }: Invite): boolean => uses === null && until === null;

const isShared = (invite: Invite): boolean => isForPeople(invite) && invite.role !== 'owner' && isUnlimited(invite);

/** Only the start of access control creates invites without a creator. */
const isOldOwnerLink = ({ role, by, endedBy }: Invite): boolean => role === 'owner' && by === null && endedBy === null;

export class InviteNotices {
  readonly #context: SyncContext;
  readonly #reminders: Reminders;
  readonly #shown = new Map<string, ShownLink>();
  #hasUnreplaced = false;

  constructor(context: SyncContext, reminders: Reminders) {
    this.#context = context;
    this.#reminders = reminders;
  }

  ended(invites: readonly EndedInvite[]): void {
    const ended = invites.filter(isForPeople);
    for (const { newLink } of ended) if (newLink !== null) this.#show(newLink);
    this.#hasUnreplaced ||= ended.length > 0 && this.#context.group.me?.role !== 'owner';
  }

  #show(link: string): void {
    this.#shown.set(link, new ShownLink(this.#context, link, 'invite'));
  }

  /** What has become of the group's invites through this user's steps. */
  results(): SyncNotice[] {
    const context = this.#context;
    const { group, texts } = context;
    if (this.#hasUnreplaced) {
      const ok = context.action(texts.ok, () => (this.#hasUnreplaced = false));
      return [{ id: 'invites-ended', kind: 'people', text: texts.invitesEnded, actions: [ok] }];
    }
    const held = group.invites.list.filter(({ link, endedBy }) => link !== null && endedBy === null);
    // Unlimited links for one role all do the same, so she needs only the newest.
    const newest = new Map(held.filter(isUnlimited).map(({ role, id }) => [role, id]));
    return held.flatMap((invite) => {
      const { id, role, link } = invite;
      if (link === null || (isUnlimited(invite) && id !== newest.get(role))) return [];
      const ok = context.action(texts.ok, () => this.#shown.delete(link));
      return this.#shown.get(link)?.notice(`invite ${id}`, texts.newInvite(role), ok) ?? [];
    });
  }

  offer({ owners, atDeviceLimit }: OwnerFacts): SyncNotice[] {
    const context = this.#context;
    const { group, texts } = context;
    if (group.me?.role !== 'owner') return [];
    const oldLink = group.invites.list.find(isOldOwnerLink);
    if (oldLink !== undefined) return this.#offerToEnd(oldLink);
    const newest = [...new Map(group.invites.list.filter(isShared).map((one) => [one.role, one])).values()];
    // An owner who has ended an invite may have closed the group deliberately, unless the limit did it for her.
    const deliberate = owners.filter((id) => !atDeviceLimit.includes(id));
    const wanted = newest.filter(({ endedBy }) => endedBy === null || !deliberate.includes(endedBy));
    const invite = wanted.find(({ role }) => role === 'editor') ?? wanted[0];
    if (invite === undefined || newest.some(({ role }) => group.invites.linkFor(role) !== null)) return [];
    if (this.#reminders.read().declinedInvite === invite.id) return [];
    const actions = [
      context.action(texts.createInvite, async () => this.#show(await group.invites.create({ role: invite.role }))),
      context.action(texts.dismiss, () => this.#reminders.write({ declinedInvite: invite.id })),
    ];
    return [{ id: `no-invite ${invite.id}`, kind: 'people', text: texts.noInvite, actions }];
  }

  #offerToEnd({ id }: Invite): SyncNotice[] {
    const context = this.#context;
    const { group, texts } = context;
    if (this.#reminders.read().declinedInvite === id) return [];
    // The new link contains the secret of the old one, which must therefore end first.
    const replace = async (): Promise<void> => {
      await group.invites.revoke(id);
      this.#show(await group.invites.create({ role: 'editor' }));
    };
    const actions = [
      context.action(texts.replaceOldLink, replace),
      context.action(texts.dismiss, () => this.#reminders.write({ declinedInvite: id })),
    ];
    return [{ id: 'old-owner-link', kind: 'people', text: texts.oldLinkMakesOwners, actions }];
  }
}
