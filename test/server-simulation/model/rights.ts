/**
 * Invariant 2: the highest role that each browser can have in one group. The model only needs an upper bound, so
 * everything that may have granted a right counts, and a restriction counts only once it was acknowledged.
 */
import type { Acknowledgement } from './ledger.ts';

export const ranks = { none: 0, reader: 1, editor: 2, owner: 3 } as const;
export type ModelRole = keyof typeof ranks;

export interface Link {
  readonly name: string;
  /** The URL fragment; null for the name of the room. */
  readonly text: string | null;
  readonly role: ModelRole;
  readonly isSingleUse: boolean;
  /** The true date at which it expires. */
  readonly until: number;
  /** When the workload obtained it. */
  readonly knownAt: number;
  /** The acknowledged calls that ended it. */
  readonly endings: Acknowledgement[];
}

interface Grant {
  readonly browser: string;
  readonly role: ModelRole;
  readonly link: Link | null;
  /** Restrictions that are proposed after this time override the grant; Infinity while it may still be in flight. */
  at: number;
  readonly isExpired: boolean;
}

interface Restriction {
  readonly browser: string;
  readonly role: ModelRole;
  readonly proposedAt: number;
  readonly acknowledgement: Acknowledgement;
}

export const highest = (roles: readonly ModelRole[]): ModelRole =>
  roles.reduce((most, role) => (ranks[role] > ranks[most] ? role : most), 'none');

const lower = (one: ModelRole, other: ModelRole): ModelRole => (ranks[one] < ranks[other] ? one : other);

const hasOneBefore = (changes: readonly Acknowledgement[], time: number): boolean =>
  changes.some(({ mayBeLost, at }) => !mayBeLost && at < time);

export class Rights {
  readonly links: Link[] = [];
  readonly #grants: Grant[] = [];
  readonly #restrictions: Restriction[] = [];
  /** The acknowledged demotions to editor that revoked the owners' links. A room's name then admits only editors. */
  readonly #nameDemotions: Acknowledgement[] = [];
  /** The browsers that each single-use link has admitted. */
  readonly #admitted = new Map<Link, Map<string, Acknowledgement>>();
  /** Without a correct clock, the group cannot know that a link has expired. */
  areClocksTrusted = true;

  addLink(link: Omit<Link, 'endings' | 'name'>): Link {
    const added = { ...link, name: link.text === null ? 'the name' : `link ${this.links.length}`, endings: [] };
    this.links.push(added);
    return added;
  }

  /** A browser opens a link. */
  present(browser: string, link: Link, now: number, date: number): void {
    this.#grants.push({ browser, role: link.role, link, at: now, isExpired: date > link.until });
  }

  /** A role is being given. Returns what to call once the call has a definite outcome. */
  grant(browser: string, role: ModelRole): (now: number) => void {
    const grant: Grant = { browser, role, link: null, at: Infinity, isExpired: false };
    this.#grants.push(grant);
    return (now) => void (grant.at = now);
  }

  /** A role was set, or the user was removed. That ends the links which give more than the user has left. */
  restrict(restriction: Restriction, endsLinks: boolean): void {
    this.#restrictions.push(restriction);
    const { role, proposedAt, acknowledgement } = restriction;
    for (const link of this.links) {
      if (!endsLinks || link.knownAt >= proposedAt || ranks[link.role] <= ranks[role]) continue;
      // A name from before access control has given full access, but its invite is one for editors.
      (link.text === null && role === 'editor' ? this.#nameDemotions : link.endings).push(acknowledgement);
    }
  }

  #isVoid({ link, at, isExpired }: Grant): boolean {
    if (isExpired && this.areClocksTrusted) return true;
    return link !== null && hasOneBefore(link.endings, at);
  }

  #roleBy(grant: Grant, asOf: number): ModelRole {
    if (this.#isVoid(grant)) return 'none';
    const granted = grant.link?.text === null && hasOneBefore(this.#nameDemotions, grant.at) ? 'editor' : grant.role;
    return this.#restrictions
      .filter(({ browser, proposedAt }) => browser === grant.browser && proposedAt > grant.at)
      .filter(({ acknowledgement }) => !acknowledgement.mayBeLost && acknowledgement.at < asOf)
      .reduce((role, restriction) => lower(role, restriction.role), granted);
  }

  #grantsOf(browser: string): readonly Grant[] {
    return this.#grants.filter((grant) => grant.browser === browser);
  }

  /** Whether the browser may have had a role at any time. */
  hasGrantsFor(browser: string): boolean {
    return this.#grantsOf(browser).some(({ role }) => role !== 'none');
  }

  /** The highest role that the browser can have had at any time since `asOf`. */
  ceiling(browser: string, asOf: number): ModelRole {
    return highest(this.#grantsOf(browser).map((grant) => this.#roleBy(grant, asOf)));
  }

  /** Records that a browser is in the group. Returns the single-use link that has now admitted two, if there is one. */
  admit(browser: string, acknowledgement: Acknowledgement): Link | null {
    const [link = null, ...others] = new Set(this.#grantsOf(browser).map((grant) => grant.link));
    if (link?.isSingleUse !== true || others.length > 0) return null;
    const admitted = this.#admitted.get(link) ?? new Map<string, Acknowledgement>();
    this.#admitted.set(link, admitted);
    if (!admitted.has(browser)) admitted.set(browser, acknowledgement);
    return [...admitted.values()].filter(({ mayBeLost }) => !mayBeLost).length > 1 ? link : null;
  }

  rollBack(survives: (acknowledgement: Acknowledgement) => boolean): void {
    const acknowledgements = [
      ...this.#restrictions.map(({ acknowledgement }) => acknowledgement),
      ...this.links.flatMap(({ endings }) => endings),
      ...[...this.#admitted.values()].flatMap((admitted) => [...admitted.values()]),
    ];
    for (const each of acknowledgements) if (!survives(each)) each.mayBeLost = true;
  }
}
