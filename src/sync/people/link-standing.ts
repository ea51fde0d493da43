/**
 * Derives where a user stands with her personal link. The group decides whether a link works. The reminders only add
 * what the group cannot know: which link she has saved, and which one this browser has shown or has found first.
 */
import type { People, PersonalLinkEntry } from '../../group/personal-links.ts';
import { type HostId, isHostId } from '../../ids.ts';
import type { SyncContext } from '../context.ts';
import type { Reminders } from './reminders.ts';
import type { Restrictions } from './restrictions.ts';

const retryMs = 1000;

/**
 * - `none`: the group lists no link of this user, and this browser knows of none.
 * - `ended`: the link that this browser remembers is not listed.
 * - `revived`: a link that she has ended is listed again.
 * - `unfinished`: a creation has stopped halfway. She has two links, or one that this browser has never shown.
 * - `unconfirmed`: she has not said in this browser that she has it. The page may have crashed while showing it.
 * - `unreplicated`: she has saved it, but its entry would be lost with this browser.
 * - `unchecked`: this page is not up to date, or is about to learn more.
 * - `ready`: she has saved it, and it admits her through another member.
 */
export type Stage =
  | 'none'
  | 'ended'
  | 'revived'
  | 'unfinished'
  | 'unconfirmed'
  | 'unreplicated'
  | 'unchecked'
  | 'ready';

export interface Standing {
  readonly stage: Stage;
  /** The link that the stage is about. */
  readonly device?: HostId;
  /** With `revived`: whether the link that this browser remembers has ended instead. */
  readonly hasLostNewer?: boolean;
}

export class LinkStanding {
  readonly #context: SyncContext;
  readonly #people: People;
  readonly #reminders: Reminders;
  readonly #restrictions: Restrictions;
  /** Set by a barrier, until the quorum is lost. */
  #hasCaughtUp = false;
  /** What `#remembered` was when the last barrier began. If the group lacks that link now, it has ended. */
  #checked: HostId | undefined;
  #isChecking = false;
  #recorded: HostId | undefined;

  constructor(context: SyncContext, people: People, reminders: Reminders, restrictions: Restrictions) {
    this.#restrictions = restrictions;
    this.#context = context;
    this.#people = people;
    this.#reminders = reminders;
  }

  /** The user's links, oldest first. */
  get own(): readonly PersonalLinkEntry[] {
    return this.#people.links.list.filter(({ user }) => user === this.#context.group.me?.id);
  }

  /** Whether this page has caught up with the group, and is still in contact with it. */
  get isCurrent(): boolean {
    return this.#hasCaughtUp && this.#hasQuorum;
  }

  /** The quorum of a side that has to yield in a split says nothing about the group. */
  get #hasQuorum(): boolean {
    const { group } = this.#context;
    const { phase, quorum } = group.status();
    return phase === 'running' && quorum.reached && group.split?.isSurvivor !== false;
  }

  /**
   * The link that this browser has shown last, if the group lacks it. She may have saved it in place of an earlier one
   * that is still listed, so that one counts only if she opens it.
   */
  get #missingShown(): HostId | undefined {
    const { shown } = this.#reminders.read();
    const isMissing = !this.own.some(({ device }) => device === shown || this.#people.hasOpened(device));
    return isHostId(shown) && isMissing ? shown : undefined;
  }

  /** After a switch by device link, `saved` is the id of an invite. */
  get #remembered(): HostId | undefined {
    const { saved, shown, listed } = this.#reminders.read();
    return this.#missingShown ?? [saved, shown, listed].find(isHostId);
  }

  /** The listed link that she has confirmed, or has proved to have by opening it. */
  get #saved(): PersonalLinkEntry | undefined {
    const { own } = this;
    const { saved } = this.#reminders.read();
    return own.find(({ device }) => device === saved) ?? own.find(({ device }) => this.#people.hasOpened(device));
  }

  get current(): Standing {
    const { own } = this;
    const saved = this.#saved;
    const device = this.#missingShown ?? saved?.device ?? this.#remembered;
    const isMissing = device !== undefined && !own.some((link) => link.device === device);
    // This tab may lag behind the one that has created the link.
    const hasEnded = isMissing && this.#checked === device;
    const revived = own.find((link) => this.#restrictions.hasLostEndOf(link.device));
    if (revived !== undefined) return { stage: 'revived', device: revived.device, hasLostNewer: hasEnded };
    if (isMissing) return { stage: hasEnded ? 'ended' : 'unchecked', device };
    const newest = own.at(-1)?.device;
    if (newest === undefined) return { stage: 'none' };
    // The removal of the older link can wait in an outbox.
    if (own.length > 1) return { stage: this.isCurrent ? 'unfinished' : 'unchecked', device: newest };
    if (saved !== undefined) return { stage: this.#readinessOf(saved), device: newest };
    return { stage: this.#reminders.read().shown === null ? 'unfinished' : 'unconfirmed', device: newest };
  }

  #readinessOf({ isReplicated }: PersonalLinkEntry): Stage {
    if (isReplicated) return this.isCurrent ? 'ready' : 'unchecked';
    const isJoining = this.#context.group.status().phase !== 'running';
    return isJoining || this.#people.ownerFacts()?.isWriterConnected === true ? 'unchecked' : 'unreplicated';
  }

  reconcile(): void {
    const saved = this.#saved?.device;
    // A later page cannot tell that she has opened her link. Only once, or a lagging tab would undo a newer answer.
    if (saved !== undefined && saved !== this.#recorded) this.#reminders.write({ saved });
    this.#recorded = saved;
    const { shown } = this.#reminders.read();
    const hasOpenedOnlyLink = saved !== undefined && this.own.length === 1 && this.#people.hasOpened(saved);
    if (hasOpenedOnlyLink && this.isCurrent && isHostId(shown)) this.#reminders.write({ shown: undefined });

    // She may have saved this link elsewhere. If another follows it, "I still have it" could mean the wrong one.
    const listed = this.isCurrent && this.#remembered === undefined ? this.own[0]?.device : undefined;
    if (listed !== undefined && this.#reminders.read().shown !== null) this.#reminders.write({ listed });

    const link = this.#remembered;
    const isWanted = link !== undefined || this.own.length > 0;
    const isDue = isWanted && (!this.#hasCaughtUp || this.#checked !== link);
    if (!this.#hasQuorum) this.#hasCaughtUp = false;
    else if (isDue && !this.#isChecking) this.#check(link);
  }

  #check(link: HostId | undefined): void {
    const context = this.#context;
    const ended = (): void => {
      this.#isChecking = false;
      context.changed();
    };
    this.#isChecking = true;
    context.group.barrier().then(
      () => {
        this.#hasCaughtUp = true;
        this.#checked = link;
        ended();
      },
      () => context.environment.clock.after(retryMs, ended),
    );
  }
}
