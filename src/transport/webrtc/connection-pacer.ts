/**
 * Starts a page's WebRTC connections one after another. In WebKit, each connection that starts to gather candidates
 * makes all others that are just starting open their sockets again (https://webkit.org/b/321225). Beyond 256 sockets,
 * the oldest are closed without an event.
 */
import type { Clock } from '../../clock.ts';
import { type Connect, type ConnectionListener, deferredConnect } from '../network/connection.ts';

/** The pause after a connection has set its local description, which starts the gathering. */
const spacingMs = 100;

/** The longest time between two starts. Even a slow device then answers 30 offers before their senders time out. */
const maxTurnMs = 250;

type PacerClock = Pick<Clock, 'now' | 'after'>;

interface Turn {
  readonly initiator: boolean;
  readonly listener: ConnectionListener;
  readonly clock: PacerClock;
  readonly start: () => void;
}

const isUnconfirmed = ({ listener }: Pick<Turn, 'listener'>): boolean => listener.isUnconfirmed?.() === true;

/**
 * Voters come first, because a commit needs them. Answers precede offers, because the peer's timeout is running. An
 * offer for a greeting that may be a replay comes last.
 */
function urgencyOf({ initiator, listener }: Turn): number {
  if (isUnconfirmed({ listener })) return -1;
  return 2 * Number(listener.isToVoter?.() === true) + Number(!initiator);
}

/** A queue that the hosts of a page share. Its one timer runs exactly while a connection waits. */
export class ConnectionPacer {
  readonly #waiting = new Set<Turn>();
  /** The connection that started last, until it has a description or is destroyed. */
  #starting: Turn | null = null;
  /** Returns whether the connection that started last is still unconfirmed. */
  #isLastUnconfirmed = (): boolean => false;
  /** The earliest time of the next start, from `Clock.now`. */
  #nextAt = -Infinity;
  #stopTimer: (() => void) | undefined;

  /** Wraps `connect`, which must create its connection at once, so that each call waits for its turn. */
  paced(connect: Connect, clock: PacerClock): Connect {
    return (initiator, configuration, listener) => {
      const { promise: whenDue, resolve: resolveTurn } = Promise.withResolvers<Connect>();
      const turn: Turn = { initiator, listener, clock, start: () => resolveTurn(connect) };
      const connection = deferredConnect(() => whenDue)(initiator, configuration, {
        ...listener,
        signal: (signal) => {
          this.#endTurn(turn);
          listener.signal(signal);
        },
      });
      this.#waiting.add(turn);
      this.#schedule();
      listener.queued?.();
      return {
        get facts() {
          return connection.facts;
        },
        signal: (signal) => connection.signal(signal),
        destroy: () => {
          connection.destroy();
          if (this.#waiting.delete(turn)) this.#schedule();
          else this.#endTurn(turn);
        },
      };
    };
  }

  #endTurn(turn: Turn): void {
    if (this.#starting !== turn) return;
    this.#starting = null;
    this.#nextAt = Math.min(this.#nextAt, turn.clock.now() + spacingMs);
    this.#schedule();
  }

  #schedule(): void {
    this.#stopTimer?.();
    // A host's clock stops when it closes, so use that of a host that still waits.
    const [first] = this.#waiting;
    // A replayed greeting must delay no real peer. At worst, two connections then start together.
    const mayOvertake = this.#isLastUnconfirmed() && ![...this.#waiting].every(isUnconfirmed);
    const startAt = mayOvertake ? -Infinity : this.#nextAt;
    // Even a free turn waits for a timer, so that connections that arrive together are sorted first.
    this.#stopTimer = first?.clock.after(Math.max(0, startAt - first.clock.now()), () => this.#startNext());
  }

  #startNext(): void {
    const turn = [...this.#waiting].reduce((best, other) => (urgencyOf(other) > urgencyOf(best) ? other : best));
    this.#waiting.delete(turn);
    this.#starting = turn;
    this.#isLastUnconfirmed = () => isUnconfirmed(turn);
    this.#nextAt = turn.clock.now() + maxTurnMs;
    this.#schedule();
    turn.listener.dequeued?.();
    turn.start();
  }
}
