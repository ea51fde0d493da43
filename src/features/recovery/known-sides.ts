/**
 * Remembers the sides of a split that ask nobody to yield, because this side rejects them or does not trust their hosts
 * (P55). A side is known from when this tab or a trusted peer has seen it, until its hosts have joined us or our
 * generation changes. A user can yield to it. After a dismissal, it is shown only while it is online.
 */
import { membersOf } from '../../core/configuration.ts';
import type { Configuration, NodeId } from '../../core/types.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { type Generation, relationOf } from '../../identity/group-generation.ts';
import type { KnownSide } from '../../identity/known-side.ts';
import { switchedYield } from '../../identity/pending-yield.ts';
import { type HostId, hostOf } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { SideWatch } from './recovery-steps.ts';

const maxSides = 32;

export class KnownSides implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #generations: { readonly current: Generation };
  readonly #watch: SideWatch | null;
  #sides: readonly KnownSide[];

  constructor(context: FeatureContext, generations: { readonly current: Generation }, watch: SideWatch | null) {
    this.#context = context;
    this.#generations = generations;
    this.#watch = watch;
    this.#sides = context.record.sides ?? [];
  }

  /** Oldest first. */
  get list(): readonly KnownSide[] {
    return this.#sides.filter((side) => this.#counts(side));
  }

  /** A server has no user to tell. A tab that has switched sides must leave the list as it is, in case it returns. */
  get #isFrozen(): boolean {
    const { machine, record, replicas } = this.#context;
    return isLogOnly(machine.version) || (switchedYield(record) !== null && replicas.visible.isCopy);
  }

  get #lastRecovery(): KnownSide['seenFrom'] {
    return this.#generations.current.at(-1)?.id ?? null;
  }

  #counts({ host, generation, seenFrom, version, members }: KnownSide): boolean {
    if (seenFrom !== this.#lastRecovery || this.#watch?.recovery.ignores(host, generation) === true) return false;
    // A member passes through earlier configurations while it applies its log.
    return this.#configuration.version <= version || this.#membersOf(host).every((id) => members.includes(id));
  }

  get #configuration(): Configuration {
    return this.#context.replicas.networked.member.configuration;
  }

  #membersOf(host: HostId): readonly NodeId[] {
    return membersOf(this.#configuration).filter((id) => hostOf(id) === host);
  }

  onGroupChanged(): void {
    // The tabs of a browser can differ, and the last to arrive is the most recent.
    const sightings = new Map(this.#watch?.otherSides.sightings.map((sighting) => [sighting.host, sighting]));
    for (const [host, sighting] of sightings) {
      const ours = {
        seenFrom: this.#lastRecovery,
        version: this.#configuration.version,
        members: this.#membersOf(host),
      };
      this.#note({ ...sighting, ...ours, isDismissed: false });
    }
  }

  /** Notes a side that a trusted peer knows. That may be older than what this tab knows of the same host. */
  hearOf(side: KnownSide): void {
    const known = this.list.find(({ host }) => host === side.host);
    if (known === undefined || relationOf(known.generation, side.generation) === 'same') this.#note(side);
  }

  #note(side: KnownSide): void {
    const { attachment, platform } = this.#context;
    if (this.#isFrozen || !this.#counts(side)) return;
    const known = this.list.find(({ host }) => host === side.host);
    // A side that we reject can turn out to reject us too, which is more serious.
    const isWorse = known?.isRejected === true && !side.isRejected && !known.isDismissed;
    if (known !== undefined && relationOf(known.generation, side.generation) === 'same' && !isWorse) return;
    const isLinked = [...attachment.connections.links].some(({ admission }) => hostOf(admission.member) === side.host);
    const isOurs = relationOf(this.#generations.current, side.generation) === 'same';
    if (isOurs || isLinked || side.host === platform.database.host) return;
    this.#replace([...this.list.filter(({ host }) => host !== side.host), side].slice(-maxSides));
  }

  onPeerConnected({ admission }: AdmittedLink): void {
    const others = this.#sides.filter(({ host }) => host !== hostOf(admission.member));
    if (others.length < this.#sides.length && !this.#isFrozen) this.#replace(others);
  }

  /** See `Group.dismissSplit`. */
  dismiss(): void {
    if (this.list.some(({ isDismissed }) => !isDismissed))
      this.#replace(this.list.map((side) => ({ ...side, isDismissed: true })));
  }

  #replace(sides: readonly KnownSide[]): void {
    const { platform, record, group } = this.#context;
    this.#sides = sides;
    // After a failed write, the next opening learns of the split when it meets the other side.
    platform.database.updateGroup(record.group, { sides }).catch(() => undefined);
    group.control.changed();
  }
}
