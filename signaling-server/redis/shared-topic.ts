/** One server's view of a topic that is shared through Redis. */
import type { FoundingWish, PeerName } from '../protocol.ts';
import type { Peer, Topic } from '../topics.ts';

/** A peer of this server that has asked to join the topic, whether or not Redis has confirmed it yet. */
interface LocalMember {
  readonly peer: Peer;
  wish: FoundingWish | undefined;
  /** The ids of this peer's joins that have not been answered yet. */
  readonly unanswered: Set<string>;
}

export class SharedTopic {
  /** The topic's name; null if only its hash is known, from a Redis message. */
  name: string | null = null;
  readonly locals: Map<PeerName, LocalMember> = new Map();
  /**
   * The members as last reported by Redis: each one's server, and the sequence number of its request for the bootstrap
   * token (0 if it made none).
   */
  members: Map<PeerName, { readonly server: string; readonly asked: number }> = new Map();
  isFounded = false;
  /**
   * Whether a Redis command for this topic failed with an unknown outcome, so that the topic must be resynchronized.
   */
  needsResync = false;

  get isUnused(): boolean {
    return this.locals.size === 0 && this.members.size === 0 && !this.needsResync;
  }

  /** Returns the state as a `Topic`, the form that the helpers in `topics.ts` take. */
  view(): Topic {
    const askers = [...this.members].filter(([, { asked }]) => asked > 0).sort(([, a], [, b]) => a.asked - b.asked);
    return {
      members: new Map([...this.members.keys()].map((name) => [name, this.locals.get(name)?.peer ?? null])),
      askers: askers.map(([name]) => name),
      isFounded: this.isFounded,
    };
  }

  /**
   * Marks joins as answered by a snapshot, and returns their peers. `answer` is one join id, or '' for all pending
   * joins.
   */
  takeAnswered(answer: string): Peer[] {
    const answered = [...this.locals.values()].filter(({ peer, unanswered }) => {
      if (!this.members.has(peer.name) || unanswered.size === 0) return false;
      if (answer !== '') return unanswered.delete(answer);
      unanswered.clear();
      return true;
    });
    return answered.map(({ peer }) => peer);
  }
}
