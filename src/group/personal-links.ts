/** The public types of personal links, and their accessor. The access-control feature implements them. */
import { invalid, orInvalid } from '../arguments.ts';
import type { Index } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { HostId, PersonId } from '../ids.ts';
import type { Role } from '../machine/author.ts';
import type { CallOptions } from './calls.ts';
import type { EndedInvite, RestrictionKind, Users } from './users.ts';

/** A personal link, as listed by `PersonalLinks.list`. */
export interface PersonalLinkEntry {
  /** The link's entry in `UserEntry.devices`. `users.removeDevice` ends the link. */
  readonly device: HostId;
  readonly user: PersonId;
  /**
   * Whether the server or another browser is known to store the link's entry, has write access, and has not signed out.
   * It can become false again. A page that is offline judges by the last data that it has.
   */
  readonly isReplicated: boolean;
}

/** The result of `PersonalLinks.create`. */
export interface NewPersonalLink {
  /** The link, as a URL fragment. It is stored nowhere, so it cannot be shown again. */
  readonly link: string;
  readonly device: HostId;
  /** The invites that ended with an earlier link or a dropped browser, as for `users.removeDevice`. */
  readonly endedInvites: readonly EndedInvite[];
}

/** Manages the links with which users return as themselves in any browser. */
export interface PersonalLinks {
  /** The links of all users. The array is referentially stable until it changes, which the `status` event reports. */
  get list(): readonly PersonalLinkEntry[];
  /**
   * Creates the current user's link, and ends her earlier ones and her unused device link. It tries random keys until
   * one has the mark of a link, which can take several seconds in Node. Allow for that in `timeoutMs`. **Whoever has
   * the link can act as her, and can lock her out.** After a failure, show the error's `userMessage` and call it again,
   * because her earlier link may still end.
   * @throws RaftError NOT_ALLOWED for an account or a server; any error of `propose`
   */
  create(options?: CallOptions): Promise<NewPersonalLink>;
}

/** What the user must confirm before a personal link takes effect. */
export interface LinkQuestion {
  /** `enrol` adds this browser to the user. `recover` also force-recovers a group that has no quorum. */
  readonly kind: 'enrol' | 'recover';
  /** The link's user. `name` is empty if she has none. */
  readonly user: { readonly id: PersonId; readonly name: string; readonly role: Role };
  /** The user whose data a recovery continues from; null for `enrol`. */
  readonly source: { readonly id: PersonId | null; readonly name: string } | null;
  /** The question and its warnings in English. They contain users' names, so show them as text. */
  readonly paragraphs: readonly string[];
  /** The English label of the button that confirms. */
  readonly label: string;
  /** Aborted when the question is obsolete. */
  readonly signal: AbortSignal;
}

/** Asks the user, and returns true if she confirms. */
export type ConfirmLink = (question: LinkQuestion) => boolean | Promise<boolean>;

/** What a user confirms before this browser passes to the user of a link that it could not use. @internal */
export interface SwitchTerms {
  /** The link's public id. */
  readonly link: string;
  readonly user: { readonly id: PersonId; readonly name: string };
  /** The current user's best other way into the group. With `nothing` she leaves it; otherwise its invites end. */
  readonly remains: 'browser' | 'link' | 'nothing';
  /** Whether this is the last browser of the only owner, in which case `run` refuses. */
  readonly isOnlyOwner: boolean;
  /** Whether the link is among the invites that end, so that this browser only leaves. */
  readonly needsNewLink: boolean;
}

/** The caller's care for the current user's unsaved work. @internal */
export interface SwitchSteps {
  /** Rejects to prevent the switch. */
  beforeLeaving(): Promise<void>;
  /** Precedes the removal, so that no crash leaves her work to the next user. */
  discardWork(): Promise<void>;
  afterLeaving(): void;
}

/** @internal */
export interface UserSwitch extends SwitchTerms {
  /** Removes this browser from its user, and adds it to the link's. The group stops, and can then be reopened. */
  run(steps: SwitchSteps): Promise<void>;
}

/** @internal */
export interface OwnerFacts {
  /** The owners other than servers. */
  readonly owners: readonly PersonId[];
  /** The owners for whom a further device drops an earlier one, which ends the group's invites. */
  readonly atDeviceLimit: readonly PersonId[];
  /** Whether a member is connected through which a link can return, so that it is about to have every link. */
  readonly isWriterConnected: boolean;
  /** Returns whether a tab of a device has the group open, as far as this tab can tell. */
  isOnline(device: HostId): boolean;
  /** The devices that have announced a sign-out which takes their key away. */
  readonly withoutKey: readonly HostId[];
  /** Whether this user may call `users.takeOver`, judging by the group time or by this device's date. */
  readonly mayTakeOver: boolean;
}

/** The log entry of a restriction. @internal */
export interface RestrictionEntry {
  readonly index: Index;
  /** The id of the last recovery before it was seen; null if there was none. */
  readonly recovery: string | null;
}

/** What a browser knows of its user's restrictions (P57). @internal */
export interface RestrictionFacts {
  /** Returns her last restriction of a kind. Null if it precedes this browser, or the snapshot of this tab. */
  last(kind: RestrictionKind): RestrictionEntry | null;
  /** Returns the entry that has ended a link or removed a browser; null if the table has none. */
  endOf(device: HostId): RestrictionEntry | null;
  /** Returns whether the group's log still has an entry, which a recovery can drop. */
  isInLog(entry: RestrictionEntry): boolean;
  /** Returns whether the other devices can learn of an entry without this browser. */
  isInForce(entry: RestrictionEntry): boolean;
  /** The ended links, of any user, with which this tab has seen the group recovered. */
  readonly usedLinks: ReadonlySet<HostId>;
}

/** The two steps of `PersonalLinks.create`, for a caller that shows the link in between. @internal */
export interface LinkSteps {
  /** Called with null before a link is proposed, and with its id when `create` returns it. */
  onCreation: ((returned: HostId | null) => void) | null;
  add(): Promise<NewPersonalLink>;
  /** Records that the user has been given a link of `add`. Until then, `signOut` does not rely on it. */
  received(link: HostId): Promise<void>;
  /** Ends the links that the user of `link` has created before it. `call` returns the options of each removal. */
  endBefore(link: HostId, call: () => CallOptions): Promise<readonly EndedInvite[]>;
}

/** A call of `Users` that the sync status follows. @internal */
export type MemberOperation =
  | { readonly kind: 'remove'; readonly user: PersonId }
  | { readonly kind: 'role'; readonly user: PersonId; readonly role: Role }
  | { readonly kind: 'remove-device'; readonly device: HostId };

/** @internal */
export interface MemberCalls {
  /** Set by the group's tracker. Called within each such call of the application whose arguments are valid. */
  onCall: ((operation: MemberOperation, call: Promise<unknown>) => void) | null;
  /** Returns whether the operation has nothing left to change, as far as this tab knows. */
  isInEffect(operation: MemberOperation): boolean;
  /** Returns whether this tab is sending the operation, which it may have from an outbox. */
  isProposed(operation: MemberOperation): boolean;
}

/** @internal */
export interface People {
  readonly calls: MemberCalls;
  readonly links: PersonalLinks & LinkSteps;
  readonly restrictions: RestrictionFacts;
  /** Whether this tab has opened the personal link of this device. */
  hasOpened(link: HostId): boolean;
  userSwitch(): UserSwitch | null;
  /** Set by the group's tracker. Returns whether its option `people` is on. */
  offersSwitch?: () => boolean;
  /** Returns null in a group with accounts, and while the group does not list this browser. */
  ownerFacts(): OwnerFacts | null;
  /** Returns where this tab keeps a name of its user that the group has yet to store; null if there is none. */
  unsavedName(): 'in-memory' | 'in-outbox' | null;
}

/** The entry of each open group whose machine defines `may`. @internal */
export const peopleByGroup: WeakMap<object, People> = /* @__PURE__ */ new WeakMap();

/** Returns null for a group without roles. @internal */
export function peopleOf(group: { readonly control: object }): People | null {
  return peopleByGroup.get(group.control) ?? null;
}

/**
 * Returns the personal links of a group. The result is the same object for as long as the group is open.
 * @throws RaftError NOT_SUPPORTED if the machine does not define `may`
 */
export function personalLinks(group: { readonly users: Users }): PersonalLinks {
  const control = orInvalid(() => (Object(group) as { readonly control?: object }).control, 'group cannot be read: ');
  if (control === undefined) throw invalid('`group` must be an open group');
  const people = peopleOf({ control });
  if (people === null) throw new RaftError('NOT_SUPPORTED', 'personal links need roles: define `may` in the machine');
  return people.links;
}
