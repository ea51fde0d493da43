/** The texts of the notices about users and links, and their English wording. */
import type { UnusedInvite } from '../../group/users.ts';

type Question = readonly [button: string, ...paragraphs: string[], confirmation: string];

/** The part of `SyncTexts` for the option `people`. A user's `name` is empty if she has none. */
export interface PeopleTexts {
  /** Asks the only owner to create a personal link. */
  readonly onlyOwner?: string;
  /** The user has no personal link. */
  readonly noLink?: string;
  /** Above a new personal link. */
  readonly saveLink?: string;
  /** The user has a personal link, but has not said in this browser that she has saved it. */
  readonly linkUnconfirmed?: string;
  /** No other member has the entry of the saved link. */
  readonly linkUnreplicated?: string;
  /** The personal link is saved, and another member has its entry. */
  readonly linkSafe?: string;
  /** The button that creates a personal link. */
  readonly createLink?: string;
  /** Replacing a personal link, which ends the group's invites. */
  readonly replaceLink?: (isOwner: boolean) => Question;
  /** The button that hides a new personal link. */
  readonly savedLink?: string;
  /** The button that answers `linkUnconfirmed`. */
  readonly haveLink?: string;
  /** The button that hides a reminder for a week. */
  readonly later?: string;
  /** The buttons below a link. */
  readonly exportLink?: (way: 'copy' | 'share' | 'download') => string;
  /** Follows the text above a link once one of those buttons has worked. */
  readonly linkExported?: (way: 'copy' | 'share' | 'download') => string;
  /** The browser has refused one of those buttons. */
  readonly linkNotExported?: string;
  /** The name of the downloaded file, without its extension. */
  readonly linkFileName?: string;
  /** Precedes the link in that file. */
  readonly linkFile?: string;

  /** Above a new invite link. */
  readonly newInvite?: (role: string) => string;
  /** A new personal link has ended invites that this user cannot replace. */
  readonly invitesEnded?: string;
  /** An owner's browser has no invite link to share. */
  readonly noInvite?: string;
  /** The button that creates one. */
  readonly createInvite?: string;

  /** A link that has had no effect. Shown without the option `people` too. */
  readonly unusedLink?: (unused: UnusedInvite) => string;
  /** The link is for the user `name`, but this browser is `ownName`. */
  readonly otherUsersLink?: (name: string, ownName: string) => string;
  /** Follows `otherUsersLink` in the last browser of the only owner. */
  readonly ownerCannotSwitch?: string;
  /** Switching to the link's user. `remains` is the current user's best other way into the group. */
  readonly switchUser?: (terms: {
    readonly name: string;
    readonly ownName: string;
    readonly remains: 'browser' | 'link' | 'nothing';
    readonly needsNewLink: boolean;
    readonly discardsChanges: boolean;
  }) => Question;
  /** A switch has found unsaved changes that the user has not agreed to discard. */
  readonly switchUnsaved?: string;
  /** The status line during a switch. */
  readonly switching?: string;
  /** The browser has left its user, and has not joined as the next one. */
  readonly switchUnfinished?: (needsNewLink: boolean) => string;

  /** Something waits for owners who have been inactive for 30 days. */
  readonly ownersAbsent?: string;
  /** Becoming an owner then. */
  readonly takeOver?: Question;
  /** The group has refused the takeover, because no second clock confirms the 30 days. */
  readonly takeOverUnconfirmed?: string;
  /** Copying a group that waits for an owner who has no personal link. */
  readonly copyWithoutOwner?: Question;
}

const memberCalled = (name: string): string => name || 'another member';

function switchQuestion(noun: string, terms: Parameters<Required<PeopleTexts>['switchUser']>[0]): Question {
  const { name, ownName, remains, needsNewLink, discardsChanges } = terms;
  const self = ownName || 'the member you are now';
  const endsInvites = `The invite links of this ${noun} stop working, and an owner must share new ones.`;
  const consequence = {
    nothing: `This is your last device as ${self}. If you switch, ${ownName || 'that member'} leaves the ${noun} for good, and what you have added so far no longer counts as yours.`,
    link: `This is your last device as ${self}. To switch back, you will need your own personal link. ${endsInvites}`,
    browser: `You stay ${self} on your other devices. ${endsInvites}`,
  }[remains];
  const newLink = 'The link that you opened stops working too. To finish, create a new one, and open it here.';
  const discarding =
    'This browser has unsaved changes or text, which switching deletes. To keep them, save them first.';
  return [
    `Use this browser as ${memberCalled(name)}`,
    'Switch only if you made this link yourself. If somebody sent it to you, stay as you are.',
    consequence,
    ...(needsNewLink ? [newLink] : []),
    ...(discardsChanges ? [discarding] : []),
    discardsChanges ? 'Discard and switch' : 'Switch',
  ];
}

export function englishPeopleTexts(noun: string): Required<PeopleTexts> {
  const warning = 'Keep it secret: whoever has it can act as you, and can lock you out.';
  return {
    onlyOwner: `You are the only owner of this ${noun}. If you lose this device or its data, the ${noun} may be stuck. Save a personal link to get back in, or make somebody else an owner too.`,
    noLink: `A personal link gets you back into this ${noun} as yourself, for example on a new phone.`,
    saveLink: `This is your personal link. It is shown only now, so save it outside this device, for example in a password manager. ${warning}`,
    linkUnconfirmed: `Do you still have your personal link? You need it to get back into this ${noun} if you lose this device.`,
    linkUnreplicated: `Your personal link cannot get you back in yet, because only this browser knows of it. Have the ${noun} open while another member or device is online.`,
    linkSafe: 'Your personal link is ready. Replace it if you have lost it, or if somebody else has seen it.',
    createLink: 'Create my link',
    replaceLink: (isOwner) => [
      'Replace my link',
      'Your old personal link stops working. Devices that have already used it keep their access until you remove them.',
      `The invite links of this ${noun} stop working too, but all members stay. ${isOwner ? 'You get new links to share.' : 'An owner must then share new links.'}`,
      'Replace',
    ],
    savedLink: 'I have saved it',
    haveLink: 'I still have it',
    later: 'Later',
    exportLink: (way) => ({ copy: 'Copy', share: 'Share', download: 'Download' })[way],
    linkExported: (way) => ({ copy: 'Copied.', share: 'Shared.', download: 'Look for it in your downloads.' })[way],
    linkNotExported: 'This browser did not allow that. Select the link, and copy it yourself.',
    linkFileName: `Personal link for my ${noun}`,
    linkFile: `Open this link to get back into your ${noun}. ${warning}`,

    newInvite: (role) => `Share this new link to invite people with the role “${role}”.`,
    invitesEnded: `The invite links of this ${noun} have stopped working. Ask an owner to share new ones.`,
    noInvite: `This browser has no working link for inviting people to this ${noun}.`,
    createInvite: 'Create a link to share',

    unusedLink: ({ userMessage }) => userMessage,
    otherUsersLink: (name, ownName) =>
      `The link that you opened is for ${memberCalled(name)}. It was not used, because this browser has already joined${ownName && ` as ${ownName}`}.`,
    ownerCannotSwitch: 'You are the only owner, so make somebody else an owner first, or use another browser.',
    switchUser: (terms) => switchQuestion(noun, terms),
    switchUnsaved: 'Some changes are not saved yet, perhaps in another tab. Save or discard them, and try again.',
    switching: 'Switching…',
    switchUnfinished: (needsNewLink) =>
      `This browser has left the ${noun}. To finish the switch, ${needsNewLink ? 'create a new link on your other device, and open it here' : 'open the link again'}.`,

    ownersAbsent: `This ${noun} is waiting for an owner, but none has been active for 30 days.`,
    takeOver: [
      'Become an owner',
      `As an owner, you can update the ${noun}, and invite and remove members. The present owners stay owners, and everybody can see your new role.`,
      `If you can reach an owner, ask them to open the ${noun} instead.`,
      'Make me an owner',
    ],
    takeOverUnconfirmed:
      "The 30 days could not be confirmed. Check this device's date, and try again while another member who can make changes is online.",
    copyWithoutOwner: [
      `Copy to a new ${noun}`,
      `If an owner can open this ${noun} once more, wait for that: nothing is lost then.`,
      `Otherwise, you can start a new ${noun} with what you see here, including your unsaved changes. Recent changes by others may be missing.`,
      'You will own the copy, and must invite everybody again. Agree with the others on who makes it.',
      'Copy',
    ],
  };
}
