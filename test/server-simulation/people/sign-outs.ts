/**
 * Signs people out, and checks that no call without `discard` deletes the last copy of an acknowledged command, as far
 * as that browser can know. The check reads the disks, and not the library's count of copies.
 *
 * No sign-out without `discard` excuses a loss, and nor does one that the browser has witnessed. Any other deleted
 * store, such as that of a closed private window, still counts as a copy of what it had. A page in memory never does.
 */
import type { GroupId } from '../../../src/ids.ts';
import type { MemoryStores } from '../../../src/storage/memory.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import type { Report } from '../report.ts';
import { commandsOn, copyOf } from '../year/disk.ts';
import type { Person } from './person.ts';

/** The `Party`. */
export interface SignOutContext {
  readonly scheduler: Scheduler;
  readonly report: Report;
  readonly groupId: GroupId;
  readonly people: readonly Person[];
  readonly acknowledged: readonly string[];
  readonly roundTripMs: number;
}

export class SignOuts {
  readonly #party: SignOutContext;
  /** For each person who signs out or has done so, those who must not rely on her store. */
  readonly #witnesses = new Map<Person, readonly Person[]>();

  constructor(party: SignOutContext) {
    this.#party = party;
  }

  async perform(person: Person, discard = false): Promise<void> {
    const { scheduler, report, people, groupId, roundTripMs } = this.#party;
    const { device } = person;
    const linked = people.filter((other) => person.isLinkedTo(other));
    this.#witnesses.set(person, discard ? linked : people);
    const before = copyOf(device.stores);
    const refusal = await person.signOut(groupId, discard);
    if (refusal !== null) {
      this.#witnesses.delete(person);
      report.count(`sign-out refused with ${refusal.code}`);
      if (discard || !['ONLY_COPY', 'UNSENT_COMMANDS'].includes(refusal.code)) throw refusal;
      return;
    }
    if (device.stores.groups.has(groupId)) report.fail('no-silent-failure', `${person.name} still stores the group`);
    if (!discard) await this.#check(person, device.beforeDeletion ?? before);
    // The witnesses receive the last message before the next fault.
    await scheduler.sleep(roundTripMs);
  }

  async #check(person: Person, deleted: MemoryStores): Promise<void> {
    const { report, people, acknowledged } = this.#party;
    const existing = new Set<string>();
    const presumed = new Set<string>();
    for (const other of people) {
      const { isInMemory, beforeDeletion, stores } = other.device;
      const isDeleted = beforeDeletion !== null || (other.isGone && other.traits.store === 'private window');
      const isKnownDeleted = isDeleted && this.#witnesses.get(other)?.includes(person) === true;
      if (other === person || isInMemory || isKnownDeleted) continue;
      for (const command of await commandsOn(beforeDeletion ?? stores)) (isDeleted ? presumed : existing).add(command);
    }
    const own = await commandsOn(deleted);
    const lost = acknowledged.filter((command) => own.includes(command) && !existing.has(command));
    const known = lost.filter((command) => !presumed.has(command));
    report.count('sign-out checked');
    if (known.length > 0) {
      report.fail('durability', `the sign-out of ${person.name} has deleted the last copy of ${known.join(' ')}`);
    } else if (lost.length > 0) {
      report.count('last copy deleted unknowingly');
      report.tell(`${person.name} could not know that it had the last copy of ${lost.join(' ')}`);
    }
  }
}
