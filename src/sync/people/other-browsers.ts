/** Tells a user who has returned by her personal link that her earlier browsers keep their access. */
import { pause } from '../../clock.ts';
import type { People } from '../../group/personal-links.ts';
import type { HostId } from '../../ids.ts';
import type { SyncContext } from '../context.ts';
import type { SyncNotice } from '../types.ts';
import type { InviteNotices } from './invite-notices.ts';
import type { LinkStanding } from './link-standing.ts';
import type { Reminders } from './reminders.ts';

/** How long a page needs to find the browsers that are online. No event reports one to which it has no link. */
const discoveryMs = 3000;

export class OtherBrowsers {
  readonly #context: SyncContext;
  readonly #people: People;
  readonly #reminders: Reminders;
  readonly #links: LinkStanding;
  readonly #invites: InviteNotices;
  /** Exists while the notice is due and the page is up to date. */
  #search: { readonly stop: () => void; isComplete: boolean } | null = null;
  /** Whether a browser has connected between her confirmation and its removal. */
  #hasSpared = false;

  constructor(context: SyncContext, people: People, reminders: Reminders, links: LinkStanding, invites: InviteNotices) {
    this.#context = context;
    this.#people = people;
    this.#reminders = reminders;
    this.#links = links;
    this.#invites = invites;
    context.signal.addEventListener('abort', () => this.#search?.stop());
  }

  /** The devices that her user had before this browser. */
  get #earlierDevices(): readonly HostId[] {
    const { me, users } = this.#context.group;
    const devices = users.list.find(({ id }) => id === me?.id)?.devices ?? [];
    return me === null ? [] : devices.slice(0, devices.indexOf(me.device));
  }

  get #earlierBrowsers(): readonly HostId[] {
    const { own } = this.#links;
    return this.#earlierDevices.filter((id) => !own.some(({ device }) => device === id));
  }

  get #absent(): readonly HostId[] {
    const facts = this.#people.ownerFacts();
    return this.#earlierBrowsers.filter(
      (device) => facts?.isOnline(device) === false && !facts.withoutKey.includes(device),
    );
  }

  reconcile(): void {
    const context = this.#context;
    const hasReturned = (): boolean => this.#earlierDevices.some((device) => this.#people.hasOpened(device));
    if (this.#reminders.read().browsers === undefined && hasReturned()) this.#reminders.write({ browsers: 'due' });
    if (this.#reminders.read().browsers !== 'due' || !this.#links.isCurrent || this.#earlierBrowsers.length === 0) {
      this.#search?.stop();
      this.#search = null;
      return;
    }
    this.#search ??= {
      isComplete: false,
      stop: context.environment.clock.every(discoveryMs, () => {
        if (this.#search !== null) this.#search.isComplete = true;
        context.changed();
      }),
    };
  }

  notices(): SyncNotice[] {
    const context = this.#context;
    const { group, texts } = context;
    if (this.#hasSpared) {
      const ok = context.action(texts.ok, () => (this.#hasSpared = false));
      return [{ id: 'browser-connected', kind: 'people', text: texts.browserConnected, actions: [ok] }];
    }
    const isDue = this.#search?.isComplete === true && this.#reminders.read().browsers === 'due';
    const absent = isDue ? this.#absent : [];
    if (absent.length === 0) return [];
    const question = texts.removeBrowsers(absent.length, group.me?.role === 'owner');
    const actions = [
      context.action(question, () => this.#remove(absent), 'danger'),
      context.action(texts.keepBrowsers, () => this.#reminders.write({ browsers: 'told' })),
    ];
    // An unchanged notice keeps its earlier action, so the id names the browsers to whose removal she agrees.
    return [
      { id: `other-browsers ${absent.join()}`, kind: 'people', text: texts.otherBrowsers(absent.length), actions },
    ];
  }

  async #remove(confirmed: readonly HostId[]): Promise<void> {
    const { group, environment } = this.#context;
    // Without a quorum, a removal would wait in the outbox, and could later meet a browser that is connected.
    await group.barrier();
    if (this.#search?.isComplete !== true) await pause(environment.clock, discoveryMs);
    for (const device of confirmed) {
      if (this.#absent.includes(device)) this.#invites.ended(await group.users.removeDevice(device));
    }
    this.#reminders.write({ browsers: 'told' });
    this.#hasSpared = this.#earlierBrowsers.some((device) => confirmed.includes(device));
  }
}
