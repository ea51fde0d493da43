/** The English wording of the sync status. */
import type { RestrictionKind } from '../group/users.ts';
import { RaftError, roleRefusalSentence } from '../errors.ts';
import type { AllTexts, MemberChange, SyncQuestion, SyncTexts, UnsavedCounts } from './texts.ts';

const changes = (count: number): string => `${count} unsaved ${count === 1 ? 'change' : 'changes'}`;

const stillWorks: Readonly<Record<RestrictionKind, string>> = {
  link: 'Your old personal link can still be used.',
  removal: 'The person or device that you removed can still get in.',
  role: 'The role that you took away can still be used.',
  invite: 'The invite link that you ended can still be used.',
};

function statusLine(problems: readonly string[], counts: UnsavedCounts, toReview = counts.refused): string {
  const { pending, elsewhere, waiting, refused, lost, fields } = counts;
  const parts = [
    pending > 0 && changes(pending),
    elsewhere > 0 && `${changes(elsewhere)} in another tab`,
    waiting > 0 && `${changes(waiting)} waiting for an update of the app`,
    toReview > 0 && `${changes(toReview)} to review`,
    lost > 0 && 'earlier changes to review',
    fields > 0 && 'unsaved text in a field',
  ];
  const unsaved = parts.filter(Boolean).join(', ');
  const problem = problems.join('; ');
  if (problem) return unsaved ? `${problem} (${unsaved})` : problem;
  if (pending > 0) return 'Saving…';
  if (unsaved) return `You have ${unsaved}`;
  return refused > 0 ? 'Your change was not saved' : 'All changes are saved';
}

function errorSentence(error: unknown): string {
  if (!(error instanceof RaftError)) return 'Something went wrong on this page.';
  return error.issues?.[0]?.message ?? error.userMessage;
}

/** A reducer's reason need not be a sentence, but another sentence may follow it. */
const withFullStop = (text: string): string => (/[.!?…]$/.test(text) ? text : `${text}.`);

function roughDuration(milliseconds: number): string {
  const minutes = Math.round(milliseconds / 60_000);
  if (minutes < 55) return `${minutes} minutes`;
  const hours = Math.round(minutes / 60);
  if (hours === 1) return 'an hour';
  return hours < 48 ? `${hours} hours` : `${Math.round(hours / 24)} days`;
}

function invitees(role: string): string {
  if (role === 'editor') return 'people who can make changes';
  return role === 'reader' ? 'people who can only view' : `people with the role “${role}”`;
}

const memberCalled = (name: string): string => name || 'another member';

/** Names a change of members, as the subject of a sentence. */
function memberChangeCalled(noun: string, { kind, name, isOwn }: MemberChange): string {
  const member = name || 'a member';
  if (kind === 'remove') return isOwn ? `Leaving this ${noun}` : `Removing ${member}`;
  if (kind === 'role') return isOwn ? 'Changing your role' : `Changing the role of ${member}`;
  return isOwn ? 'Removing your device' : `Removing a device of ${member}`;
}

/** A user who has opened an invite in a second browser usually gives her name again. */
const areAlike = (name: string, ownName: string): boolean =>
  name !== '' && name.toLowerCase() === ownName.toLowerCase();

function switchQuestion(noun: string, terms: Parameters<AllTexts['switchUser']>[0]): SyncQuestion {
  const { name, ownName, remains, needsNewLink, discardsChanges } = terms;
  const isNamesake = areAlike(name, ownName);
  const self = isNamesake ? 'the duplicate' : ownName || 'the member you are now';
  const namesake = `This ${noun} has two members called ${name}: the one of your link, and a duplicate that this browser uses. The member of your link stays, and keeps everything.`;
  const endsInvites = `The invite links of this ${noun} stop working, and an owner must share new ones.`;
  const consequence = {
    nothing: isNamesake
      ? 'If you switch, the duplicate is removed permanently, and what you have added in this browser no longer counts as yours.'
      : `This is your last device as ${self}. If you switch, ${ownName || 'that member'} leaves the ${noun} permanently, and what you have added so far no longer counts as yours.`,
    link: `This is your last device as ${self}. To switch back, you will need your own personal link. ${endsInvites}`,
    browser: `You stay ${self} on your other devices. ${endsInvites}`,
  }[remains];
  const newLink = 'The link that you opened stops working too. To finish, create a new one, and open it here.';
  const discarding =
    'This browser has unsaved changes or text, which switching deletes. To keep them, save them first.';
  return [
    `Use this browser as ${memberCalled(name)}`,
    'Switch only if you made this link yourself. If somebody sent it to you, stay as you are.',
    ...(isNamesake ? [namesake] : []),
    consequence,
    ...(needsNewLink ? [newLink] : []),
    ...(discardsChanges ? [discarding] : []),
    discardsChanges ? 'Discard and switch' : 'Switch',
  ];
}

function userChanged(name: string, formerName: string): string {
  const isNamesake = name !== '' && name === formerName;
  const now = isNamesake ? `another member who is also called ${name}` : memberCalled(name);
  const former = isNamesake ? '' : formerName;
  return `You are now using this browser as ${now}${former && `, and not as ${former}`}. Unsaved text from before is hidden. If you are ${former || 'the earlier member'}, open your personal link here to switch back.`;
}

function englishTexts(noun: string): AllTexts {
  const warning = 'Keep it secret: whoever has it can act as you, and can lock you out.';
  const endsInvites = (isOwner: boolean): string =>
    `The invite links of this ${noun} stop working too, but all members stay. ${isOwner ? 'You get new links to share.' : 'An owner must then share new links.'}`;
  return {
    labels: {
      update: `Update of the ${noun}`,
      size: `Size of the ${noun}`,
      waiting: `Waiting changes to the ${noun}`,
      lost: `Lost changes to the ${noun}`,
      refused: `Refused changes to the ${noun}`,
      result: `Results of changes to the ${noun}`,
      close: 'Close',
    },

    status: statusLine,
    opening: (waiting) => waiting?.reason ?? 'Opening…',
    problem: ({ problem }) => problem ?? '',
    error: errorSentence,
    split: (isSurvivor) =>
      isSurvivor
        ? `Somebody has a separate version of this ${noun}, and may not know of this one: agree with them which one to keep`
        : `This ${noun} is separate from the shared one, so the others do not get your changes`,
    replaced: `This ${noun} looked different here than for the others, and now shows their version: check that your changes are still there, and tell the people who run this site`,
    replayDiffers: `This ${noun} differs from what was saved here before: check it, and tell the people who run this site`,
    replayRefused: `This version of the app reads your saved ${noun} differently, so it has stopped. Nothing is lost. Tell the people who run this site: they may be able to fix it.`,
    exportData: [
      'Download a backup',
      `The file has everything that this browser has saved of this ${noun}. The people who run this site can restore it.`,
      `Anybody who has the file can read the ${noun}, and may be able to change it. Keep it as safe as a password.`,
      'Download',
    ],
    exportFileName: `${noun} backup`,
    copyReplay: [
      `Copy to a new ${noun}`,
      `The new ${noun} has your data as this page reads it, so some of it may be missing or different. It has a new link to share.`,
      `This ${noun} stays as it is.`,
      'Copy',
    ],
    startNew: [
      `Start a new ${noun}`,
      `An empty ${noun} opens in a new tab, with a new link to share. This one stays as it is, so keep its link.`,
      'Start',
    ],
    acceptReplay: [
      'Continue anyway',
      `If you can, wait until the people who run this site have fixed the app: your ${noun} then opens as you saved it.`,
      'If you continue, some of your saved changes may be missing or different, also for the others. Check them afterwards.',
      'This browser keeps a copy of what it had saved.',
      'Continue, and keep a copy',
    ],
    awaitsSavedState: `This browser gets another result than the saved ${noun}, and is waiting for it: ask somebody who has that ${noun} to open it`,
    overrule: [
      'Continue anyway',
      `If somebody who has the saved ${noun} can open it once more, wait for that: nothing is lost then. A newer browser, or a fix by the people who run this site, may help too.`,
      `If you continue, everybody gets the ${noun} as this browser computes it. Changes that were shown as saved may be missing or different, also for the others.`,
      'This browser keeps a copy of what it has stored.',
      'Continue, and keep a copy',
    ],
    lostState: `This browser has kept an earlier copy of this ${noun}, from before it was replaced. It may have results that the shared ${noun} lacks.`,
    exportCopy: [
      'Download the earlier copy',
      `The file has this browser's earlier copy of the ${noun}. The people who run this site can restore it.`,
      'Anybody who has the file can read it, so keep it safe.',
      'Download',
    ],
    copyEarlier: [
      `Open as a new ${noun}`,
      `The new ${noun} has the content of the earlier copy, and a new link to share. This ${noun} stays as it is.`,
      'Open',
    ],
    discardPrevious: [
      'Delete their changes',
      `The person who used this ${noun} here before you has changes that are saved nowhere else. If you delete them, nobody can get them back.`,
      'To keep them, let that person sign in here first, or use another browser.',
      'Delete them and continue',
    ],
    askOwner: `if this lasts, ask an owner of this ${noun} for help`,
    size: (percent) =>
      `This ${noun} is ${percent > 100 ? 'full' : `${percent}% full`}. Delete something, or start a new ${noun}. The server does not save a full ${noun}.`,
    earlierGroup: `This is a new ${noun}, because this address differs from the one that you used before. Your earlier ${noun} is still in this browser.`,
    openEarlierGroup: `Open the earlier ${noun}`,
    lastGroupGone: `This is a new ${noun}, because the one that you last had here is gone from this browser. If others have that one, open its link again.`,
    wrongClock: (aheadMs) =>
      `This device's clock is about ${roughDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'fast' : 'slow'}, so times and deadlines may look wrong. Check the date, time and time zone in its settings.`,

    someChange: 'A change',
    refused: (reason) => `Not saved: ${reason}`,
    unlikely: (reason) => `Will probably be refused: ${reason}`,
    unsure: 'This may have been saved. Check before you try again.',
    cannotUndo: 'This change cannot be undone. Check whether it was saved, and change it back yourself.',
    undoWaits: 'your last undo or redo has to wait, so keep this page open',
    waits: 'Will be saved when the update is complete.',
    waitsFor: ({ userMessage }) => userMessage,
    interrupted: 'The page was closed or interrupted before this could be saved.',
    outdated: 'This needs another version of the app.',
    erased: `The history of this ${noun} was erased, and with it your earlier unsaved changes. Enter them again if you still need them.`,
    unstored: 'This browser could not store your unsaved text, so copy it now:',

    manyRefused: (count) => `${count} changes need your attention.`,
    manyWaiting: (count) => `${count} changes are waiting for an update of the app.`,
    manyResults: (count) => `There are ${count} messages about your changes.`,
    showMore: 'Show more',
    retryAll: 'Try all again',
    notAllRetried: 'Some changes could not be sent again. Each one says why.',
    discardAll: (count) => [
      'Discard all',
      `This deletes ${changes(count)}, including any that are not shown. It cannot be undone.`,
      `Discard ${changes(count)}`,
    ],
    dismissAll: 'Dismiss all',

    editing: (reason) => `Back in the form for you to correct. It was not saved: ${withFullStop(reason)}`,
    draftWithoutField:
      'You typed this, but did not save it. Its field is closed or no longer exists. Go back to it, or copy what you need.',
    draftOfClosedForm: 'You started this, but did not save it.',
    draftLeftover: (words) =>
      `The form has changed, and no longer has a place for “${words}”. Save the rest, or discard everything that you entered.`,
    draftStale: (newer) =>
      `What you are editing has meanwhile been ${newer === '' ? 'emptied' : `changed to “${newer}”`}. Saving your version may overwrite that. To keep it, discard yours.`,
    draftUnstored: 'This browser could not store what you are typing. Save it before you close or reload the page.',

    lost: `This browser has changes that the shared ${noun} lacks. Tick those that you want to add. The rest are then deleted, also any that are not listed.`,
    lostInPart: `This browser has changes that the shared ${noun} lacks. The oldest cannot be listed, and stay stored.`,
    lostUnreadable: `This browser may have changes that the shared ${noun} lacks. They stay stored, but this page cannot read them: they may need another version of the app.`,
    lostNothing: `This browser has kept an earlier copy of this ${noun}. This page finds nothing in it to add, but details may differ.`,
    lostDiffers: `This browser's earlier copy of this ${noun} now reads differently than when it was saved. It may have changes that are not listed, and stays stored. Tell the people who run this site before you discard it.`,
    lostUnchecked: `This browser has an earlier copy of this ${noun}. This page cannot check it fully, so it may have changes that are not listed.`,
    lostOwn: `This browser has changes of yours that the shared ${noun} lacks.`,
    lostOfOthers: (authors) =>
      `This browser has changes by ${new Intl.ListFormat('en').format(authors)} that the shared ${noun} lacks. If you add them, they become yours, as if you had made them.`,
    lostUnticked: 'Tick those that you want to add. The rest are then discarded.',
    lostBecomeYours: 'The changes that you add become yours, even if somebody else has made them.',
    madeBy: (author) => `By ${author}.`,
    unknownAuthor: 'an unknown user',
    doubtful: 'Somebody else may have added, changed or removed this.',
    nothingTicked: 'Tick the changes that you want to add.',

    upgrade: ({ userMessage }) => `${userMessage} Until then, the ${noun} keeps its earlier rules and limits.`,
    needsCreator: `The update adds roles, so it waits until this ${noun} is opened in the browser that created it. Until then, the ${noun} keeps its earlier rules and limits.`,
    unstarted: `The update adds roles, so new changes wait until this ${noun} is opened in the browser that created it.`,
    copyWithoutCreator: [
      `Copy to a new ${noun}`,
      `If its creator can open this ${noun} once more, wait for that: everybody then keeps their link.`,
      `If not, or if that does not help, start a new ${noun} with what you see here, including your unsaved changes.`,
      'You will own the copy, and must invite everybody again. Agree with the others on who makes it.',
      'Copy',
    ],
    otherSite: `This ${noun} belongs to another site, so it keeps that site's rules and limits.`,
    checking: 'Looking for another version of the app…',
    available: 'A newer version is available. Reload the page to get it.',
    notLoaded: 'A newer version has not loaded yet. This page keeps trying.',
    behindNone: `This ${noun} is open elsewhere in a version of the app that this site does not offer now. You can keep working.`,
    behindOffline:
      'There is a newer version of the app, but this page cannot reach the site to get it. Check your connection.',
    haltedNone: `This ${noun} needs a version of the app that this site does not offer now. Nothing is lost: this page will continue by itself after the next update.`,
    haltedOffline: `This ${noun} needs another version of the app, but the site cannot be reached. This page keeps trying.`,
    confirmReload: 'This browser has not stored all of your changes. Reload, and lose them?',

    retry: () => 'Try again',
    edit: 'Edit',
    saveDraft: 'Save mine',
    discard: 'Discard',
    dismiss: 'Dismiss',
    ok: 'OK',
    reload: 'Reload',
    reopen: 'Open again',
    addLost: `Add to the ${noun}`,
    addLostOfOthers: `Add to the ${noun} as mine`,

    recover: (name) => [
      `Continue without ${name ?? 'them'}`,
      `Those who are offline may have saved changes that you have not received. If you continue, the ${noun} loses those changes. Your own changes are kept.`,
      'If they return, they can add their changes again. If they never return, their changes are gone, and what they removed is back.',
      'If somebody else also continues while you are not online together, there are two separate versions. One of you must then join the other, and can add their changes there.',
      `If those who are offline can open the ${noun} once more, wait for that: nothing is lost then.`,
      'Continue, and accept the loss',
    ],
    recoverHere: [
      'Continue from this browser',
      `The site's owner may be able to restore this ${noun} from a backup. If you can, ask them, and wait: this browser keeps your changes meanwhile.`,
      `If you continue now, the ${noun} loses the changes that this browser has not seen. People who have such changes can add them again. Agree with the others on who continues: it should be the person who used it last.`,
      'Continue, and accept the loss',
    ],
    join: [
      `Join the shared ${noun}`,
      `Somebody has continued without the others, so there are two versions of this ${noun}.`,
      'If you join, this browser switches to the shared version as soon as somebody who has it is online. Nothing is deleted: you then see what that version lacks, and can add it.',
      'You get the access that you have there. If you were removed from it, or never joined it, you need an invite link.',
      'Join',
    ],
    joinOther: [
      'Join their version',
      `There are two versions of this ${noun}. Only one side has to join the other, so agree on that first.`,
      'If you join, this browser switches to their version as soon as somebody who has it lets you in. Until then, you can cancel. Nothing is deleted: you then see what their version lacks, and can add it.',
      'You get the access that you have there, which may be less than here. If you were removed from it, or never joined it, you need an invite link.',
      'Join',
    ],
    joinRevivesLink:
      'A personal link that has ended here can work again in their version. Whoever has it can act as its user, until that user replaces it again.',
    joinRestoresAccess: (names) =>
      `Their version lacks removals or changes of role that were made here. If you join, ${new Intl.ListFormat('en').format(names.map(memberCalled))} can have the earlier access again, until an owner takes it away there too.`,
    joinWaits: `Waiting to join the other version of this ${noun}: somebody who has it must be online`,
    joinNeedsInvite: `The other version of this ${noun} does not let you in: ask somebody who has it for a new invite link, and open that here`,
    cancelJoin: 'Cancel joining',
    sendAnyway: [
      'Send anyway',
      'Your earlier change stays in this browser, and will be saved after the later ones. It may then overwrite them, so check them afterwards.',
      'Send',
    ],
    copy: [
      `Copy to a new ${noun}`,
      `This ${noun} cannot be saved again. A copy has what you see here, including your unsaved changes, and a new link to share.`,
      'Copy',
    ],
    editInstead: [
      'Edit',
      'You have already entered something else in the form. If you edit this change now, what you entered is lost.',
      'Replace',
    ],
    discardLost: [
      'Discard',
      `This deletes this browser's earlier copy, with every change that the shared ${noun} lacks, listed or not. It cannot be undone.`,
      'Delete the copy',
    ],
    discardOffer: [
      'Discard',
      `This discards the changes that are listed here, although the shared ${noun} may lack them. It cannot be undone.`,
      'Discard these changes',
    ],

    onlyOwner: `You are the only owner of this ${noun}. If you lose this device or its data, the ${noun} may be stuck. Save a personal link to get back in, or make somebody else an owner too.`,
    offerLink: `Save a personal link to get back into this ${noun} as yourself, for example on a new phone. Without one, you would return as a new member.`,
    noLink: `A personal link gets you back into this ${noun} as yourself, for example on a new phone.`,
    saveLink: `This is your personal link. It is shown only now, so save it outside this device, for example in a password manager. ${warning}`,
    linkUnconfirmed: `Do you still have your personal link? You need it to get back into this ${noun} if you lose this device.`,
    linkUnreplicated: `Your personal link cannot get you back in yet, because only this browser knows of it. People who can only view do not count. Have the ${noun} open while another device that can make changes is online.`,
    linkUsed: `Your personal link has worked. Keep it. So that it works next time too, have the ${noun} open while another device that can make changes is online.`,
    linkUnchecked: `This page will check your personal link as soon as it is up to date with the ${noun}.`,
    linkEnded: `Your personal link no longer works. Create a new one, so that you can get back into this ${noun} if you lose this device.`,
    linkReplaced:
      'Your earlier personal link no longer works. If you have saved another one since, open it in this browser to check it. If not, replace your link now.',
    linkUnfinished:
      'Creating your personal link was interrupted. Replace your link, so that you have one that works, and no other does.',
    linkSafe: 'Your personal link is ready. Replace it if you have lost it, or if somebody else has seen it.',
    notInForce: 'Your change of access is not in force yet',
    putInForce: (kinds) =>
      `${kinds.map((kind) => stillWorks[kind]).join(' ')} Only this browser knows of your change. To put it in force, have the ${noun} open while another device that can make changes is online.`,
    endedLinkUsed: `Your old personal link has been used, although you had ended it. Somebody has continued a separate version of this ${noun} as you, from a device that did not know yet. If that was not you, tell the other members.`,
    linkRevived: (hasLostNewer) =>
      `A personal link that you had ended works again, because this version of the ${noun} lacks that change. Whoever has it can act as you.${hasLostNewer ? ' Your newer link no longer works.' : ''} Replace your link to end it again.`,
    createLink: 'Create my link',
    replaceLink: (isOwner) => [
      'Replace my link',
      'Your old personal link ends. While only this browser knows of that, it is not in force, and this page says so. Devices that have already used it keep their access until you remove them.',
      endsInvites(isOwner),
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

    otherBrowsers: (count) =>
      count === 1
        ? `Another browser of yours still has access to this ${noun} as you. It is not connected now. Remove it if you no longer have or use it.`
        : `${count} other browsers of yours still have access to this ${noun} as you. They are not connected now. Remove them if you no longer have or use one of them.`,
    removeBrowsers: (count, isOwner) => [
      count === 1 ? 'Remove the other browser' : `Remove ${count} other browsers`,
      `Access to this ${noun} ends in ${count === 1 ? 'that browser' : 'those browsers'}, and changes that were not saved there are discarded. To use a browser again, open your personal link in it.`,
      endsInvites(isOwner),
      'This browser, your connected browsers and your personal link keep working.',
      'Remove',
    ],
    keepBrowsers: 'Keep access',
    browserConnected: 'A browser that has just connected was not removed.',

    newInvite: (role) => `Share this new link to invite ${invitees(role)}.`,
    invitesEnded: `The invite links of this ${noun} have stopped working. Ask an owner to share new ones.`,
    noInvite: `This browser has no working link for inviting people to this ${noun}.`,
    createInvite: 'Create a link to share',
    oldLinkMakesOwners: `Anyone who opens the old link to this ${noun} becomes an owner, and can remove you.`,
    replaceOldLink: 'End the old link',

    unusedLink: ({ userMessage }) => userMessage,
    otherUsersLink: (name, ownName) =>
      `The link that you opened is for ${memberCalled(name)}. It was not used, because this browser has already joined${areAlike(name, ownName) ? ' separately, as a second member with the same name' : ownName && ` as ${ownName}`}.`,
    ownerCannotSwitch: 'You are the only owner, so make somebody else an owner first, or use another browser.',
    switchUser: (terms) => switchQuestion(noun, terms),
    switchUnsaved:
      'Some changes are not saved yet, perhaps in another tab. Save or discard them, close the other tabs, and try again.',
    switching: 'Switching…',
    switchUnfinished: (needsNewLink) =>
      `This browser has left the ${noun}. To finish the switch, ${needsNewLink ? 'create a new link on your other device, and open it here' : 'open the link again'}.`,

    userChanged,
    otherUsersChange: (name) =>
      `This change is by another member${name && ` (${name})`}, who used this browser before.`,
    saveAsMine: (name, ownName) => [
      'Save as mine',
      `Another member${name && ` (${name})`} has made this change. If you save it, it counts as made by you${ownName && ` (${ownName})`}.`,
      'Save as mine',
    ],

    ownersAbsent: `This ${noun} is waiting for an owner, but none has been active for 30 days.`,
    takeOver: [
      'Become an owner',
      `As an owner, you can update the ${noun}, and invite and remove members. The present owners stay owners, and everybody can see your new role.`,
      `If you can reach an owner, ask them to open the ${noun} instead.`,
      'Make me an owner',
    ],
    takeOverUnconfirmed:
      "The 30 days could not be confirmed. Check this device's date, and try again while another member who can make changes is online.",
    memberChangeWaits: (change) =>
      `${memberChangeCalled(noun, change)} is waiting to be saved. Keep this ${noun} open until it is.`,
    memberChangeFailed: (change, reason) =>
      `${memberChangeCalled(noun, change)} was not saved. ${reason ?? 'You left the page, or saving took too long.'}`,
    retryMemberChange: 'Try again',
    roleForbids: roleRefusalSentence,
    copyNote: '',
    copyWithoutOwner: [
      `Copy to a new ${noun}`,
      `If an owner can open this ${noun} once more, wait for that: nothing is lost then.`,
      `Otherwise, you can start a new ${noun} with what you see here, including your unsaved changes. Recent changes by others may be missing.`,
      'You will own the copy, and must invite everybody again. Agree with the others on who makes it.',
      'Copy',
    ],
  };
}

const copyQuestions = ['copy', 'copyEarlier', 'copyReplay', 'copyWithoutCreator', 'copyWithoutOwner'] as const;

/** Returns the English texts with the application's replacements. */
export function textsOf(options: { readonly noun?: string; readonly texts?: Partial<SyncTexts> }): AllTexts {
  const { noun = 'document', texts } = options;
  const english = englishTexts(noun);
  const merged = { ...english, ...texts, labels: { ...english.labels, ...texts?.labels } };
  if (!merged.copyNote) return merged;
  for (const key of copyQuestions) {
    const [button, ...rest] = merged[key];
    merged[key] = [button, ...rest.slice(0, -1), merged.copyNote, rest.at(-1) ?? button];
  }
  return merged;
}
