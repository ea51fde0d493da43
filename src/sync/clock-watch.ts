/**
 * Tells a user whose clock is far from that of the server that leads. A server reports its time only to the primary
 * tab, so the other tabs ask that tab for its measurement.
 */
import type { LeaderClock, ServerClock } from '../member/time/leader-clock.ts';
import type { Part, SyncContext } from './context.ts';
import type { TabNote } from './environment.ts';
import type { SyncNotice } from './types.ts';

const farOffMs = 5 * 60_000;

/** The log is good enough for a prediction, but not for blaming a clock. */
const isFarOff = (server: ServerClock | null): server is ServerClock =>
  server !== null && server.source !== 'log' && Math.abs(server.aheadMs) >= farOffMs;

export class ClockWatch implements Part {
  readonly #context: SyncContext;
  /** The estimate at the last `reconcile`. */
  #seen: ServerClock | null = null;
  #isDismissed = false;

  constructor(context: SyncContext) {
    this.#context = context;
    context.environment.listen((event) => {
      if (event.kind === 'note' && event.group === context.group.id) this.#receive(event.note);
    }, context.signal);
  }

  get #leaderClock(): LeaderClock {
    return this.#context.group.control.replica().member.components.leaderClock;
  }

  reconcile(): void {
    const { environment, group } = this.#context;
    const { server } = this.#leaderClock;
    if (server === this.#seen) return;
    this.#seen = server;
    if (server === null) return;
    if (server.source !== 'log' && !isFarOff(server)) this.#isDismissed = false;
    if (server.source === 'reports') this.#share();
    else if (server.source === 'log' || server.isDoubtful) environment.broadcast(group.id, { kind: 'clock-wanted' });
  }

  notices(): SyncNotice[] {
    const context = this.#context;
    const { server } = this.#leaderClock;
    if (this.#isDismissed || !isFarOff(server)) return [];
    const dismiss = context.action(context.texts.dismiss, () => {
      this.#isDismissed = true;
      context.changed();
    });
    return [{ id: 'clock', kind: 'clock', text: context.texts.wrongClock(server.aheadMs), actions: [dismiss] }];
  }

  #share(): void {
    const { environment, group } = this.#context;
    const { server } = this.#leaderClock;
    if (server?.source !== 'reports' || server.isDoubtful) return;
    environment.broadcast(group.id, { kind: 'clock', aheadMs: server.aheadMs });
  }

  #receive(note: TabNote): void {
    if (note.kind === 'clock-wanted') this.#share();
    if (note.kind !== 'clock') return;
    this.#leaderClock.adopt(note.aheadMs);
    this.#context.group.control.changed();
  }
}
