/** Tells a user that what she has ended is not in force yet (P57), and that an ended link was used or is back. */
import type { People, RestrictionEntry } from '../../group/personal-links.ts';
import type { RestrictionKind } from '../../group/users.ts';
import { type HostId, isHostId } from '../../ids.ts';
import type { Part, SyncContext } from '../context.ts';
import type { SyncNotice } from '../types.ts';
import { Reminders } from './reminders.ts';

const kinds: readonly RestrictionKind[] = ['link', 'removal', 'role', 'invite'];
/** At least the number of a user's devices, so that all her listed links fit. */
const maxOwnLinks = 32;

interface Restriction extends RestrictionEntry {
  readonly isInForce: boolean;
}

interface LinkEnd extends RestrictionEntry {
  readonly link: unknown;
}

function isEntry(value: unknown): value is RestrictionEntry {
  const { index, recovery } = Object(value) as Record<string, unknown>;
  return typeof index === 'number' && (recovery === null || typeof recovery === 'string');
}

const isRestriction = (value: unknown): value is Restriction =>
  isEntry(value) && 'isInForce' in value && typeof value.isInForce === 'boolean';

const isLinkEnd = (value: unknown): value is LinkEnd => isEntry(value) && 'link' in value;

export class Restrictions implements Part {
  readonly #context: SyncContext;
  readonly #people: People;
  readonly #reminders: Reminders;

  constructor(context: SyncContext, people: People) {
    this.#context = context;
    this.#people = people;
    this.#reminders = new Reminders(context);
  }

  /** The kinds of her restrictions that only this browser knows. */
  get waiting(): readonly RestrictionKind[] {
    const current = this.#current(this.#reminders.read().restrictions);
    return kinds.filter((kind) => current[kind]?.isInForce === false);
  }

  get #linkEnds(): readonly LinkEnd[] {
    const { linkEnds } = this.#reminders.read();
    return Array.isArray(linkEnds) ? linkEnds.filter(isLinkEnd) : [];
  }

  /** Returns whether this browser has seen a link end, in entries that the group's log has since lost. */
  hasLostEndOf(link: HostId): boolean {
    const ends = this.#linkEnds.filter((end) => end.link === link);
    return ends.length > 0 && !ends.some((end) => this.#people.restrictions.isInLog(end));
  }

  /** Only adds entries, so that tabs in different generations do not undo each other's writes. */
  #recordEnds(links: readonly HostId[]): void {
    const facts = this.#people.restrictions;
    const known = this.#linkEnds;
    const added = links.flatMap((link) => {
      const end = facts.endOf(link);
      return end === null || known.some((other) => other.link === link && facts.isInLog(other)) ? [] : { ...end, link };
    });
    if (added.length > 0) this.#reminders.write({ linkEnds: [...known, ...added].slice(-2 * maxOwnLinks) });
  }

  /** Updates the stored restrictions by what this tab knows. It may lag behind the tab that has stored them. */
  #current(stored: unknown): Partial<Record<RestrictionKind, Restriction>> {
    const facts = this.#people.restrictions;
    const current: Partial<Record<RestrictionKind, Restriction>> = {};
    for (const kind of kinds) {
      const value = (Object(stored) as Record<string, unknown>)[kind];
      const known = isRestriction(value) && facts.isInLog(value) ? value : null;
      const last = facts.last(kind);
      const newest = last !== null && last.index > (known?.index ?? 0) ? { ...last, isInForce: false } : known;
      if (newest !== null) current[kind] = { ...newest, isInForce: newest.isInForce || facts.isInForce(newest) };
    }
    return current;
  }

  reconcile(): void {
    const { me } = this.#context.group;
    if (me === null) return;
    const { restrictions: stored = {}, ownLinks } = this.#reminders.read();
    const restrictions = { ...(Object(stored) as object), ...this.#current(stored) };
    if (JSON.stringify(restrictions) !== JSON.stringify(stored)) this.#reminders.write({ restrictions });

    const known: readonly unknown[] = Array.isArray(ownLinks) ? ownLinks : [];
    const added = this.#people.links.list.filter(({ user, device }) => user === me.id && !known.includes(device));
    const links = [...known, ...added.map(({ device }) => device)].slice(-maxOwnLinks);
    this.#recordEnds(links.filter(isHostId));
    const usedLink = [...this.#people.restrictions.usedLinks].find((link) => links.includes(link));
    // She is told once for each link.
    if (usedLink !== undefined)
      this.#reminders.write({ usedLink, ownLinks: links.filter((link) => link !== usedLink) });
    else if (added.length > 0) this.#reminders.write({ ownLinks: links });
  }

  /** Stops waiting for the present restrictions. The other devices may be gone, which only their users know. */
  #dismiss(): void {
    const { restrictions: stored } = this.#reminders.read();
    const ended = Object.entries(this.#current(stored)).map(
      ([kind, it]) => [kind, { ...it, isInForce: true }] as const,
    );
    this.#reminders.write({ restrictions: { ...(Object(stored) as object), ...Object.fromEntries(ended) } });
  }

  notices(): SyncNotice[] {
    const context = this.#context;
    const { texts } = context;
    const { waiting } = this;
    const notices: SyncNotice[] = [];
    if (typeof this.#reminders.read().usedLink === 'string') {
      const ok = context.action(texts.ok, () => this.#reminders.write({ usedLink: undefined }));
      notices.push({ id: 'ended-link-used', kind: 'people', text: texts.endedLinkUsed, actions: [ok] });
    }
    if (waiting.length > 0) {
      const dismiss = context.action(texts.dismiss, () => this.#dismiss());
      notices.push({ id: 'not-in-force', kind: 'people', text: texts.putInForce(waiting), actions: [dismiss] });
    }
    return notices;
  }
}
