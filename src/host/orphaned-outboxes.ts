/**
 * Sends what closed tabs of this browser have left in their outboxes; used by the tab that runs the member. Each outbox
 * has a session of its own, in which its commands take effect once and in order. So a replica in memory, which follows
 * ours, goes on with it until it is empty.
 */
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import { versionOf } from '../machine/log-command.ts';
import type { Proposals } from '../member/proposals.ts';
import { defaultPresenceTiming } from '../presence/presence.ts';
import { MemberPresence } from '../presence/deferred-presence.ts';
import type { GroupRecord } from '../storage/database.ts';
import { GroupReplica, type ReplicaContext } from './group-replica.ts';
import type { SharedStores } from './platform.ts';
import { newFollower, newReplicaId } from './stored-member.ts';
import { newTabProposals, type TabOutbox, type PendingProposals, takeOutbox } from './pending-proposals.ts';

/** How often outboxes that are not empty are looked at, as long as there are any. */
const lookEveryMs = 2000;

export interface OutboxDeliveryInit<State, Command, Result> {
  readonly record: GroupRecord;
  readonly stores: SharedStores;
  readonly context: ReplicaContext<State, Command, Result>;
  /** The commands of this tab. */
  readonly own: PendingProposals<Result>;
  readonly group: () => Pick<Group<State, Command, Result>, 'adopt' | 'changed'>;
  /** The replica that has the links. */
  readonly linked: () => GroupReplica<State, Command, Result>;
}

/** The commands of a closed tab, and the replica that goes on with them. */
interface Delivery<State, Command, Result> {
  readonly outbox: TabOutbox;
  readonly proposals: Proposals<Result>;
  readonly replica: GroupReplica<State, Command, Result>;
  /** Ends the listing of the commands with ours. */
  readonly exclude: () => void;
}

export class OutboxDelivery<State, Command, Result> {
  readonly #init: OutboxDeliveryInit<State, Command, Result>;
  readonly #deliveries = new Map<number, Delivery<State, Command, Result>>();
  #stopLooking: (() => void) | null = null;
  #isOver = false;

  constructor(init: OutboxDeliveryInit<State, Command, Result>) {
    this.#init = init;
  }

  /**
   * Called when this tab begins to run the member, and when another tab of this browser has gone. Resolves when the
   * commands of all tabs that are gone now are on their way.
   */
  async look(): Promise<void> {
    if (this.#isOver || this.#stopLooking !== null) return;
    this.#stopLooking = this.#init.context.platform.clock.every(lookEveryMs, () => void this.#lookOnce());
    await this.#lookOnce();
  }

  async #lookOnce(): Promise<void> {
    try {
      await this.#gather();
    } catch {
      // The store cannot be read now: the next look may succeed.
    }
  }

  async #gather(): Promise<void> {
    const { record, stores, own } = this.#init;
    const left = (await stores.database.outboxes(record.group)).filter((number) => number !== own.outboxNumber);
    for (const [number, delivery] of this.#deliveries) {
      // The commands are removed from the store a moment after their outcome.
      if (delivery.proposals.pending === 0 && !left.includes(number)) this.#end(number, delivery);
    }
    for (const number of left) await this.#begin(number);
    if (left.length > 0 || this.#deliveries.size > 0) return;
    this.#stopLooking?.();
    this.#stopLooking = null;
  }

  async #begin(number: number): Promise<void> {
    const { record, stores, context } = this.#init;
    const outbox = this.#isOver || this.#deliveries.has(number) ? null : await takeOutbox(stores, record.group, number);
    if (outbox === null) return;
    // Only code of at least their version can convert commands, so these wait for a tab that has it.
    if (outbox.storage.outbox.commands.some(({ payload }) => versionOf(payload) > context.machine.version)) {
      outbox.storage.close();
      outbox.lock.release();
      return;
    }
    try {
      const delivery = await this.#deliver(outbox);
      this.#deliveries.set(number, delivery);
      if (this.#isOver) this.#end(number, delivery);
    } catch (error) {
      outbox.lock.release();
      throw error;
    }
  }

  /** Goes on with the commands of a closed tab, and shows them with ours. The replica shows nothing to others. */
  async #deliver(outbox: TabOutbox): Promise<Delivery<State, Command, Result>> {
    const { record, context, own, group, linked } = this.#init;
    const { options, platform, random, people } = context;
    const { clock, database } = platform;
    const device = people === null ? null : database.host;
    const proposals = newTabProposals<Result>(options, clock, random, outbox.storage, device);
    const presence = new MemberPresence({
      id: newReplicaId(platform),
      clock,
      timing: defaultPresenceTiming,
      send: () => false,
      exchange: () => null,
    });
    const changed = (): void => {
      group().changed();
    };
    const replica = new GroupReplica(context, await newFollower(platform, record), { proposals, presence, changed });
    replica.follow(linked());
    const exclude = own.proposals.include(proposals);
    group().adopt(proposals.restored);
    return { outbox, proposals, replica, exclude };
  }

  #end(number: number, { outbox, proposals, replica, exclude }: Delivery<State, Command, Result>): void {
    this.#deliveries.delete(number);
    replica.replaced();
    exclude();
    const message = 'another tab has taken over sending the command';
    proposals.failAll((outcome) => new RaftError('CLOSED', message, { outcome }));
    outbox.storage.close();
    outbox.lock.release();
  }

  /** Another tab runs the member now, or the group has ended here. */
  stop(): void {
    this.#isOver = true;
    this.#stopLooking?.();
    for (const [number, delivery] of this.#deliveries) this.#end(number, delivery);
  }
}
