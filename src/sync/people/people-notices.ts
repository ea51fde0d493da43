/** Decides which notices about links and owners a user sees, in the sync status and in `personalLinkStatus`. */
import { RaftError } from '../../errors.ts';
import type { OwnerFacts, People } from '../../group/personal-links.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import type { ProposalHandle } from '../../member/commands/proposal.ts';
import { changedTail } from '../../shared-prefix.ts';
import { onPending } from '../call-watch.ts';
import type { Part, SyncContext } from '../context.ts';
import { blockingError } from '../kept-rows.ts';
import { StatusStore } from '../status-store.ts';
import type { SyncNotice, SyncStatus } from '../types.ts';
import { InviteNotices } from './invite-notices.ts';
import { LinkSaving } from './link-saving.ts';
import { LinkStanding } from './link-standing.ts';
import { MemberChanges } from './member-changes.ts';
import { OtherBrowsers } from './other-browsers.ts';
import { Reminders } from './reminders.ts';
import type { Restrictions } from './restrictions.ts';

/** How often an idle page checks whether a reminder or a takeover has become due. */
const reviewMs = 60 * 60 * 1000;

export class PeopleNotices implements Part {
  /** The store of `personalLinkStatus`. While it has a subscriber, the sync status leaves the links to it. */
  readonly panel: StatusStore;
  readonly members: MemberChanges;
  readonly #context: SyncContext;
  readonly #people: People;
  readonly #reminders: Reminders;
  readonly #restrictions: Restrictions;
  readonly #links: LinkStanding;
  readonly #invites: InviteNotices;
  readonly #saving: LinkSaving;
  readonly #browsers: OtherBrowsers;
  readonly #newIn = changedTail<ProposalHandle>();
  readonly #awaited = new WeakSet<Promise<unknown>>();
  #isPanelShown = false;
  #hasHeldSomething = false;

  constructor(context: SyncContext, people: People, restrictions: Restrictions) {
    const { clock } = context.environment;
    const reminders = new Reminders(context);
    this.#context = context;
    this.#people = people;
    this.#restrictions = restrictions;
    this.#invites = new InviteNotices(context, reminders);
    this.members = new MemberChanges(context, people.calls, this.#invites);
    this.#reminders = reminders;
    this.#links = new LinkStanding(context, people, reminders, restrictions);
    this.#saving = new LinkSaving(context, people, reminders, this.#links, this.#invites);
    this.#browsers = new OtherBrowsers(context, people, reminders, this.#links, this.#invites);
    onPending(context, () => this.#awaitContribution());
    const reconcile = (hasSubscriber: boolean): void => {
      if (hasSubscriber !== this.#isPanelShown) context.changed();
      this.#isPanelShown = hasSubscriber;
    };
    this.panel = new StatusStore({ compute: () => this.#panelStatus(), reconcile }, clock);
    const stopReviews = clock.every(reviewMs, () => context.changed());
    context.signal.addEventListener('abort', stopReviews);
  }

  get #offersLinks(): boolean {
    const { people = true, offerLinks = people } = this.#context.options;
    return offerLinks;
  }

  reconcile(): void {
    this.#links.reconcile();
    this.#browsers.reconcile();
    this.members.reconcile();
    this.#awaitContribution();
  }

  /** Records that the group has accepted a command of this tab, whoever has proposed it. */
  #awaitContribution(): void {
    const context = this.#context;
    if (!this.#offersLinks || this.#reminders.read().hasContributed === true) return;
    const { proposing, replica } = context.group.control;
    for (const proposal of this.#newIn(replica().member.proposals)) {
      // Reading `settled` of a pending command would mark its failure as observed by the application.
      const settled = proposing.settledOf(proposal);
      if (settled === undefined || this.#awaited.has(settled)) continue;
      this.#awaited.add(settled);
      const record = (): void => {
        if (this.#reminders.read().hasContributed !== true) this.#reminders.write({ hasContributed: true });
        context.changed();
      };
      settled.then(record, () => undefined);
    }
  }

  notices(): SyncNotice[] {
    const { people = true } = this.#context.options;
    const facts = people || this.#offersLinks ? this.#people.ownerFacts() : null;
    if (facts === null) return [];
    const links = this.#isPanelShown ? [] : this.#aboutLinks(facts, this.#saving.reminder(this.#remindsAs(facts)));
    return [...(people ? [...this.#takeOver(facts), ...this.#browsers.notices()] : []), ...links];
  }

  #panelStatus(): SyncStatus {
    // The other labels name landmarks, which the sync status on the same page already has.
    const labels = { close: this.#context.texts.labels.close ?? '' };
    const facts = blockingError(this.#context) === null ? this.#people.ownerFacts() : null;
    if (facts === null) return { state: 'blocked', notices: [], labels };
    const state = this.#saving.hasFresh || this.#restrictions.waiting.length > 0 ? 'unsaved' : 'saved';
    return { state, notices: this.#aboutLinks(facts, [this.#saving.standing()]), labels };
  }

  /** A personal link is never beside a link to share, so that its user cannot send the wrong one. */
  #aboutLinks(facts: OwnerFacts, own: readonly SyncNotice[]): SyncNotice[] {
    const fresh = this.#saving.fresh();
    const links = fresh === null ? [...own, ...this.#invites.results(), ...this.#invites.offer(facts)] : [fresh];
    return [...this.#restrictions.notices(), ...links];
  }

  #remindsAs({ owners }: OwnerFacts): 'only-owner' | 'contributor' | null {
    const { group } = this.#context;
    if (owners.length !== 1 || owners[0] !== group.me?.id) {
      return this.#offersLinks && this.#reminders.read().hasContributed === true ? 'contributor' : null;
    }
    // Unlike the log, the state also tells after a snapshot.
    const { initial } = group.control.replica().member.components.machine.definition;
    this.#hasHeldSomething ||= differenceOf(group.state, initial) !== null;
    return this.#hasHeldSomething ? 'only-owner' : null;
  }

  #takeOver({ mayTakeOver }: OwnerFacts): SyncNotice[] {
    const context = this.#context;
    const { group, host, texts, options } = context;
    const { cause, quorum } = group.status();
    const blocksUpgrade =
      Boolean(group.versions.pendingUpgrade?.owners) && options.upgrade !== false && host.isOwnSite();
    const needsOwner = cause?.kind === 'seal-waiting' || cause?.kind === 'due-waiting';
    if (!mayTakeOver || !quorum.reached || !(blocksUpgrade || needsOwner)) return [];
    const explain = (error: unknown): string =>
      error instanceof RaftError && error.code === 'NOT_ALLOWED' ? texts.takeOverUnconfirmed : texts.error(error);
    const action = context.action(texts.takeOver, () => group.users.takeOver().catch(explain));
    return [{ id: 'take-over', kind: 'people', text: texts.ownersAbsent, actions: [action] }];
  }
}
