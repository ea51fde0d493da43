/**
 * Names every place that holds a group's text or secrets, and says what each deletion does with it. `deleteStored`
 * carries out this table, so a new place or a new deletion does not compile until all its cells are decided.
 * `docs/internals/deletion.md` has the same table in words.
 */

/** In the order of deletion. `member` comes late, because a repeated deletion finds the others through its record. */
export const places = [
  /**
   * Drafts, answers to reminders, unconfirmed changes of members, the items of the 0.8.0 starter, and kept changes that
   * are only in memory.
   */
  'drafts',
  /** The logs that recoveries and replaced states have left, each of which is a group with all these places. */
  'copies',
  /** Those of the copies that no user knows of (see `CopyCause`), which therefore never outlast their group. */
  'unconfirmedCopies',
  /** The queued commands of a browser's tabs. */
  'tabOutboxes',
  /** The failed commands that wait for their user's decision. */
  'keptChanges',
  'history',
  /** A server's checkpoints of users and invites. They outlast the group, so that removed users stay removed. */
  'serverPermissions',
  /** The member's earlier stores, and a new one that an interrupted recovery has not switched to. */
  'replacedStores',
  /** The group's record with its secrets, and the member's store: log, snapshots and own outbox. */
  'member',
  'idleTime',
  /** The invite that `captureInvite` holds, and a tab's personal link, until the group is joined. */
  'pendingInvite',
  /** The group's id, at each address and path where `openFromUrl` has last had it. */
  'lastAtAddress',
  /** A server's index entry, with the group's topics, invite keys, feed positions and ids of rerun commands. */
  'serverIndex',
  'serverBackups',
] as const;

export type Place = (typeof places)[number];

/**
 * - `delete`: `deleteStored` deletes all of the place.
 * - `caller`: `deleteStored` runs a step that its caller must supply, because only the caller knows which part goes.
 * - `holder`: the tab or process that runs the member deletes it unasked: `HistoryErasure` and `StoreCleanup`.
 */
export type Treatment = 'delete' | 'keep' | 'caller' | 'holder';

/** `Database.removeGroup` deletes these in one transaction, so no deletion can take the member and keep another. */
type WithMember = 'member' | 'keptChanges' | 'history';

/** Only the code in `src/server/` can reach these. */
export type ServerPlace = 'serverPermissions' | 'serverIndex' | 'serverBackups';

/** What every row of `deletions` must be. `deleteStored` reads the rows as this type. */
export type Row = Readonly<Record<Place, Treatment>> &
  Readonly<Record<ServerPlace, 'keep' | 'caller'>> &
  (
    | Readonly<Record<WithMember | 'replacedStores', 'delete'>>
    | Readonly<Record<WithMember, Exclude<Treatment, 'delete'>>>
  );

export const deletions = {
  signOut: {
    drafts: 'delete',
    copies: 'delete',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'delete',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'delete',
    pendingInvite: 'delete',
    lastAtAddress: 'delete',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** Another user takes over the group in this browser (P25). A pending invite may be that user's. */
  accountChange: {
    drafts: 'delete',
    copies: 'delete',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'delete',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'delete',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** `forgetGroup` and `Host.forget`. */
  forget: {
    drafts: 'delete',
    copies: 'keep',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'delete',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'delete',
    pendingInvite: 'delete',
    lastAtAddress: 'delete',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** The user may just have followed a link to the group, which the page has yet to open. */
  forgetUnused: {
    drafts: 'delete',
    copies: 'keep',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'delete',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'delete',
    pendingInvite: 'keep',
    lastAtAddress: 'delete',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** Applies to the places of the copy, and to none of the group that it came from. */
  discardCopy: {
    drafts: 'delete',
    copies: 'keep',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'delete',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'delete',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** A member that has failed to open or to join. The user has asked for no deletion. */
  failedJoin: {
    drafts: 'keep',
    copies: 'keep',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'delete',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'delete',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** A removed user returns, and her commands must not be sent (P30, P44). A recovery may need the log. */
  readmission: {
    drafts: 'keep',
    copies: 'keep',
    unconfirmedCopies: 'keep',
    tabOutboxes: 'caller',
    keptChanges: 'caller',
    history: 'keep',
    serverPermissions: 'keep',
    replacedStores: 'keep',
    member: 'caller',
    idleTime: 'keep',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** A recovery has given the member a new store. */
  storeReplacement: {
    drafts: 'keep',
    copies: 'keep',
    unconfirmedCopies: 'keep',
    tabOutboxes: 'keep',
    keptChanges: 'keep',
    history: 'keep',
    serverPermissions: 'keep',
    replacedStores: 'delete',
    member: 'keep',
    idleTime: 'keep',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** `users.erase` (P41). A queued command is not yet part of the group. */
  erasure: {
    drafts: 'caller',
    copies: 'caller',
    unconfirmedCopies: 'keep',
    tabOutboxes: 'keep',
    keptChanges: 'caller',
    history: 'caller',
    serverPermissions: 'keep',
    replacedStores: 'holder',
    member: 'holder',
    idleTime: 'keep',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** What a server of any kind completes before `users.erase` resolves. It has no kept changes and no history. */
  serverErasure: {
    drafts: 'keep',
    copies: 'caller',
    unconfirmedCopies: 'keep',
    tabOutboxes: 'keep',
    keptChanges: 'keep',
    history: 'keep',
    serverPermissions: 'caller',
    replacedStores: 'caller',
    member: 'holder',
    idleTime: 'keep',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'keep',
    serverBackups: 'keep',
  },
  /** An operator or a backend deletes a group on a server of any kind, which cannot reach the places of a browser. */
  serverDeletion: {
    drafts: 'keep',
    copies: 'caller',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'keep',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'caller',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'keep',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'caller',
    serverBackups: 'keep',
  },
  /** A group expires on a server. A copy may have commands that the group lacks, and expires in its own time. */
  serverExpiry: {
    drafts: 'keep',
    copies: 'keep',
    unconfirmedCopies: 'delete',
    tabOutboxes: 'keep',
    keptChanges: 'delete',
    history: 'delete',
    serverPermissions: 'caller',
    replacedStores: 'delete',
    member: 'delete',
    idleTime: 'keep',
    pendingInvite: 'keep',
    lastAtAddress: 'keep',
    serverIndex: 'caller',
    serverBackups: 'keep',
  },
} as const;

export type Deletion = keyof typeof deletions;

/** The places that a deletion treats in a given way. */
export type PlacesOf<Kind extends Deletion, Way extends Treatment> = {
  [Name in Place]: (typeof deletions)[Kind][Name] extends Way ? Name : never;
}[Place];

/** The deletions that need no step from their caller. */
export type PlainDeletion = { [Kind in Deletion]: [PlacesOf<Kind, 'caller'>] extends [never] ? Kind : never }[Deletion];
