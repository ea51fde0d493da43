/**
 * The secret of a group with people, which changes when a person leaves (P10). The log has its name only (P11). Members
 * hand it on to each other, with all earlier ones: who was away knows the others by the last one that it has (P13).
 */
import type { Clock } from '../clock.ts';
import { type GroupSecret, maxSecrets, nameOf, newGroupSecret, placeOf, proofOf } from '../identity/group-secret.ts';
import { type HostId, hostOf, type RandomBytes } from '../ids.ts';
import type { SecretName } from '../people/operations.ts';
import type { PeopleTable } from '../people/table.ts';
import type { Meeting, MeetingPlace, PeerLink } from '../transport/transport.ts';
import type { DoorInit } from './door.ts';
import type { AdmittedLink } from './group-links.ts';

export interface GroupSecretsInit extends Pick<DoorInit, 'group' | 'member' | 'act'> {
  readonly clock: Pick<Clock, 'now'>;
  readonly random: RandomBytes;
  /** The hosts of the group that we are linked to. */
  readonly linked: () => Iterable<AdmittedLink>;
  /** Returns false when it was not sent. */
  readonly send: (link: PeerLink, secrets: readonly GroupSecret[]) => boolean;
  /** The last entry from before the group was begun anew; null if it never was. */
  readonly recoveredAt: () => number | null;
  readonly save: (secrets: readonly GroupSecret[]) => Promise<void>;
  /** The answer of `meeting` may be another one. */
  readonly placesChanged: () => void;
}

/** How long a leader waits for somebody who has the secret in force, before it makes a new one. */
const patienceMs = 10_000;
/** Secrets that the log has not named yet, as far as it is applied here. */
const maxEarly = 8;

export class GroupSecrets {
  readonly #init: GroupSecretsInit;
  readonly #known = new Map<SecretName, GroupSecret>();
  /** What each host was given over its present link. */
  readonly #given = new WeakMap<PeerLink, Set<SecretName>>();
  #inside: { readonly name: SecretName; readonly place: MeetingPlace } | null = null;
  #isAtDoor = true;
  #isBusy = false;
  #isLate = false;
  #lacksSince: number | null = null;

  constructor(init: GroupSecretsInit) {
    this.#init = init;
  }

  /** Takes the secrets that this browser has stored. */
  async restore(secrets: readonly GroupSecret[]): Promise<void> {
    for (const secret of secrets) this.#known.set(await nameOf(this.#init.group, secret), secret);
    await this.#enterInside();
  }

  get meeting(): Meeting {
    return { inside: this.#inside?.place ?? null, isAtDoor: this.#isAtDoor };
  }

  /** The newest secret that we have, of those that the group had; null for none. */
  #newest({ secrets }: Pick<PeopleTable, 'secrets'>): SecretName | null {
    return secrets.findLast((name) => this.#known.has(name)) ?? null;
  }

  /** The name of the last secret that we have, for others to prove that they know it. */
  get last(): SecretName | null {
    const { people } = this.#init.member();
    return people && this.#newest(people);
  }

  /** Proves that we know a secret; null if we do not. */
  async proofOf(name: SecretName, links: HostId): Promise<Uint8Array | null> {
    const secret = this.#known.get(name);
    return secret === undefined ? null : proofOf(this.#init.group, secret, links);
  }

  /** Called after each change of the member, and of its links. */
  review(): void {
    const { id, people, hasQuorum, role, configuration } = this.#init.member();
    if (people?.hasBegun !== true) return;
    const named = people.secrets.at(-1) ?? null;
    const lacks = named === null || !this.#known.has(named);
    const isVoter = configuration.voters.includes(id);
    this.#setAtDoor(people.rules.isAtDoor({ isVoter, hasQuorum, hasSecret: !lacks }));
    if (this.#newest(people) !== (this.#inside?.name ?? null)) this.#attempt(() => this.#enterInside());
    this.#handOn(people);
    this.#lacksSince = lacks ? (this.#lacksSince ?? this.#init.clock.now()) : null;
    const isLost = this.#lacksSince !== null && this.#init.clock.now() - this.#lacksSince >= patienceMs;
    if (role !== 'leader' || !hasQuorum) return;
    // P10: those who were not there at the recovery may be gone for good, and their devices in other hands.
    const isRecovered = people.recoveryNotedAt <= (this.#init.recoveredAt() ?? -2);
    if (isRecovered) this.#attempt(() => this.#init.act({ kind: 'recover' }));
    else if (people.isSecretDue || isLost) this.#attempt(() => this.#renew());
  }

  #setAtDoor(isAtDoor: boolean): void {
    if (isAtDoor === this.#isAtDoor) return;
    this.#isAtDoor = isAtDoor;
    this.#init.placesChanged();
  }

  /** One step at a time. What has failed is tried again after the next change. */
  #attempt(step: () => Promise<unknown>): void {
    this.#isLate = this.#isBusy;
    if (this.#isBusy) return;
    this.#isBusy = true;
    const end = (): void => {
      this.#isBusy = false;
      if (this.#isLate) this.review();
    };
    void step().then(end, end);
  }

  async #enterInside(): Promise<void> {
    const { group, placesChanged } = this.#init;
    const name = this.last;
    const secret = name && this.#known.get(name);
    if (name === null || !secret) return;
    this.#inside = { name, place: await placeOf(group, secret) };
    placesChanged();
  }

  /** P10. It is in force when its name is committed. */
  async #renew(): Promise<void> {
    const { group, random, act } = this.#init;
    const secret = newGroupSecret(random);
    const name = await nameOf(group, secret);
    this.#learn(name, secret);
    await this.#save();
    await act({ kind: 'secret', name });
    this.#lacksSince = null;
  }

  /** The names in the order of the group, and then those that it may name yet. */
  #inOrder(): { readonly named: readonly SecretName[]; readonly early: readonly SecretName[] } {
    const { secrets = [] } = this.#init.member().people ?? {};
    const named = secrets.filter((name) => this.#known.has(name));
    const isNamed = new Set(named);
    return { named, early: [...this.#known.keys()].filter((name) => !isNamed.has(name)) };
  }

  #learn(name: SecretName, secret: GroupSecret): void {
    this.#known.set(name, secret);
    // Somebody could send any number of them.
    for (const old of this.#inOrder().early.slice(0, -maxEarly)) this.#known.delete(old);
  }

  #save(): Promise<void> {
    const { named, early } = this.#inOrder();
    return this.#init.save([...named, ...early].flatMap((name) => this.#known.get(name) ?? []));
  }

  /** P11: only secrets whose entry is applied here, and to those who are in the group as far as we know. */
  #handOn(people: PeopleTable): void {
    const { linked, send } = this.#init;
    for (const { link, admission } of linked()) {
      if (!people.rules.getsSecret({ isListed: people.device(hostOf(admission.member)) !== null })) continue;
      const given = this.#given.get(link) ?? new Set<SecretName>();
      const news = people.secrets.filter((name) => this.#known.has(name) && !given.has(name));
      const sent = news.slice(-maxSecrets);
      if (
        news.length === 0 ||
        !send(
          link,
          sent.flatMap((name) => this.#known.get(name) ?? []),
        )
      )
        continue;
      for (const name of news) given.add(name);
      this.#given.set(link, given);
    }
  }

  /** Another member hands on secrets. They count once the log has named them. */
  async received(secrets: readonly GroupSecret[]): Promise<void> {
    let hasNews = false;
    for (const secret of secrets) {
      const name = await nameOf(this.#init.group, secret);
      hasNews ||= !this.#known.has(name);
      this.#learn(name, secret);
    }
    if (!hasNews) return;
    await this.#save();
    this.review();
  }
}
