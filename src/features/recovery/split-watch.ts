/**
 * Remembers a split, which is either of two things (M24). Two sides have each forced a recovery, so that neither
 * generation continues the other. Or a member rejects a recovery of ours, and stays in its own generation (P14).
 *
 * Every tab notes the peers of another side as rivals, and persists them. The group is split while a rival stays apart.
 * A rival stops counting when it turns up on our side, and a rejection when its author loses our trust. Nothing here
 * changes the generation: only `Yielding` does, when the application asks for it.
 */
import { membersOf } from '../../core/configuration.ts';
import type { Split } from '../../group/split.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { type Generation, relationOf } from '../../identity/group-generation.ts';
import { type HostId, hostOf } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { Rival } from '../../identity/rival.ts';
import type { RecoveryPermissions } from './recovery-steps.ts';
import { rejects, staysApart, survivorOf } from './survivor.ts';

/** The number of rivals that are remembered. One of each side would be enough to find the survivor. */
const maxRivals = 32;

const surviving: Split = Object.freeze({ isSurvivor: true });
const yielding: Split = Object.freeze({ isSurvivor: false });

export class SplitWatch implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #generations: { readonly current: Generation };
  readonly #policy: Pick<RecoveryPermissions, 'distrusts'> | null;
  #rivals: readonly Rival[];
  /** The hosts whose split the user has dismissed. They count again if they outrank us, or after reopening. */
  readonly #dismissed = new Set<HostId>();

  constructor(
    context: FeatureContext,
    generations: { readonly current: Generation },
    policy: Pick<RecoveryPermissions, 'distrusts'> | null = null,
  ) {
    this.#policy = policy;
    this.#context = context;
    this.#generations = generations;
    this.#rivals = context.record.rivals ?? [];
  }

  /** The generation to which this host would yield; null if there is no split, or if ours survives. */
  get survivor(): Generation | null {
    const { current } = this.#generations;
    const survivor = survivorOf(current, this.#counted);
    return survivor === current ? null : survivor;
  }

  /** A rival that shows why this host must yield, and which is enough for the other members to agree; else null. */
  get reasonToYield(): Rival | null {
    const { survivor } = this;
    if (survivor === null) return null;
    const side = this.#counted.filter(({ generation }) => relationOf(survivor, generation) === 'same');
    const rejecting = side.find((rival) => rejects(rival, this.#generations.current));
    return rejecting ?? side.find(({ isFixed }) => isFixed) ?? side[0] ?? null;
  }

  /** The rivals that are on another side. */
  get apart(): readonly Rival[] {
    return this.#counted.filter((rival) => staysApart(rival, this.#generations.current));
  }

  /** Whether a server is linked, or was noted on our side during this split. */
  get hasServer(): boolean {
    const { current } = this.#generations;
    // A browser that has rejected a recovery is fixed too, and this host may have joined its side since.
    return this.#withServers(this.#rivals).some(
      ({ isFixed, rejected, generation }) =>
        isFixed && rejected === undefined && relationOf(current, generation) === 'same',
    );
  }

  get #counted(): readonly Rival[] {
    return this.#rivals.filter((rival) => this.counts(rival));
  }

  counts({ host, rejected, isOutsider }: Rival): boolean {
    if (rejected !== undefined && this.#policy?.distrusts(host) === true) return false;
    return isOutsider !== true || !this.hasMemberOf(host);
  }

  /** Returns whether a host has joined our generation. A recovery starts with a configuration of one member. */
  hasMemberOf(host: HostId): boolean {
    return membersOf(this.#context.replicas.networked.member.configuration).some((id) => hostOf(id) === host);
  }

  /** See `Group.split`. */
  get split(): Split | null {
    if (this.survivor !== null) return yielding;
    return survivorOf(this.#generations.current, this.#counted) === null ? null : surviving;
  }

  /** Notes the generation in which a peer with write access was seen. */
  meet(peer: Rival): void {
    const { current } = this.#generations;
    const known = this.#rivals.find(({ host }) => host === peer.host);
    const isApart = (rival: Rival): boolean => staysApart(rival, current);
    const isKnown =
      known !== undefined && this.counts(known) && relationOf(known.generation, peer.generation) === 'same';
    const hasNews =
      (peer.isFixed && !known?.isFixed) || (rejects(peer, current) && !(known && rejects(known, current)));
    if (isKnown && !hasNews && isApart(peer)) return;
    const others = this.#rivals.filter((rival) => rival !== known);
    // A server on our side is noted too, for as long as it decides a split.
    const rivals = [...others, peer].filter((rival) => isApart(rival) || rival.isFixed).slice(-maxRivals);
    if (this.#dismissed.has(peer.host) && survivorOf(current, this.#withServers(rivals)) === current) return;
    if (rivals.some(isApart)) this.#replace(this.#withServers(rivals));
    else if (this.#rivals.length > 0) this.#replace([]);
  }

  /** Adds the servers that are linked, and therefore in our generation. They may have connected before the split. */
  #withServers(rivals: readonly Rival[]): readonly Rival[] {
    const servers = [...this.#context.attachment.connections.links]
      .filter(({ admission }) => admission.kind === 'full' && isLogOnly(admission.machineVersion))
      .map(({ admission }) => hostOf(admission.member));
    const { current: generation } = this.#generations;
    const others = rivals.filter(({ host }) => !servers.includes(host));
    return [...others, ...servers.map((host) => ({ host, generation, isFixed: true }))];
  }

  /** Forgets the rivals on one side. */
  forget(side: Generation): void {
    this.#replace(this.#rivals.filter(({ generation }) => relationOf(side, generation) !== 'same'));
  }

  /** Forgets a rival that has moved to a side which we reject. Nobody may be left on the side where it was noted. */
  forgetIfMoved({ host, generation }: Pick<Rival, 'host' | 'generation'>): void {
    const known = this.#rivals.find((rival) => rival.host === host);
    if (known !== undefined && relationOf(known.generation, generation) !== 'same')
      this.#replace(this.#rivals.filter((rival) => rival !== known));
  }

  /** See `Group.dismissSplit`. */
  dismiss(): void {
    if (this.split !== surviving) return;
    for (const { host, isFixed } of this.#rivals) if (!isFixed) this.#dismissed.add(host);
    this.#replace([]);
  }

  onPeerConnected({ admission: { member, kind, machineVersion } }: AdmittedLink): void {
    if (this.#rivals.length === 0 || kind !== 'full') return;
    // Until its store is replaced, a host that has yielded must know which recovery not to follow again.
    if (this.#context.record.isCopy === true && this.split === null) return;
    this.meet({ host: hostOf(member), generation: this.#generations.current, isFixed: isLogOnly(machineVersion) });
  }

  /** The rivals to store with a yield, because another tab may have overwritten them. */
  get rivals(): readonly Rival[] {
    return this.#rivals;
  }

  #replace(rivals: readonly Rival[]): void {
    const { platform, record, group } = this.#context;
    this.#rivals = rivals;
    // After a failed write, the next opening learns of the split when it meets the other side.
    platform.database.updateGroup(record.group, { rivals }).catch(() => undefined);
    group.control.changed();
  }
}
