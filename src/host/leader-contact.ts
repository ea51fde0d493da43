/**
 * Implements `group.sinceLeaderContact()`. `ReplicaSwitch` passes it the messages of every replica of an open group,
 * so the time survives a failover between tabs.
 */
import type { Clock } from '../clock.ts';
import { isQuorum } from '../core/quorum.ts';
import { isPair } from '../core/two-voters.ts';
import type { NodeId } from '../core/types.ts';
import type { Member } from '../member/member.ts';
import type { MemberMessage } from '../transport/messages.ts';

type AnyMember = Member<unknown, never, unknown>;

export class LeaderContactWatch {
  readonly #clock: Clock;
  /** On a leader, the members that have responded to a heartbeat since the last contact. */
  readonly #responders = new Set<NodeId>();
  /** The newest heartbeat round that has reached this tab. */
  #newest = { term: 0, round: 0 };
  /** The last contact on both clocks: a monotonic clock may stop during sleep, and a wall clock may be set back. */
  #last: readonly [now: number, wallTime: number] | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a contact if a message that `member` has just handled proves one. */
  received(member: AnyMember, { kind, from }: MemberMessage): void {
    const { contact } = member.components.raft;
    // The followers of a leader that has stepped down still report it as the leader.
    if (contact === null || (contact.hops > 0 && contact.leader === member.id)) return;
    const isResponse = kind === 'HeartbeatResponse';
    if (isResponse) this.#responders.add(from);
    // A sync source repeats its last round until it notices that the leader is gone, so only a newer one counts.
    const isContact =
      contact.term !== this.#newest.term ||
      (contact.hops === 0
        ? isResponse && this.#hasQuorum(member)
        : contact.round > this.#newest.round || (from === contact.leader && kind.endsWith('Entries')));
    if (!isContact) return;
    if (this.#responders.size > 0) this.#responders.clear();
    this.#newest = contact;
    this.#last = [this.#clock.now(), this.#clock.wallTime()];
  }

  /** Returns whether the responders confirm a leader. The leader of two voters needs no confirmation (W1). */
  #hasQuorum({ id, configuration }: AnyMember): boolean {
    return isPair(configuration) || isQuorum(configuration, (voter) => voter === id || this.#responders.has(voter));
  }

  /** Returns the milliseconds since the last contact; null if there was none, or if `member` has stopped. */
  elapsed(member: AnyMember): number | null {
    const last = this.#last;
    if (member.stopped !== null) return null;
    if (member.role === 'leader' && this.#hasQuorum(member)) return 0;
    return last && Math.max(this.#clock.now() - last[0], this.#clock.wallTime() - last[1]);
  }
}
