/** Records what happens to a cluster during a test, for the report that `flotilla/playwright` writes on a failure. */

export interface TimelineEvent {
  /** In milliseconds since the Unix epoch, like the times that pages record. */
  readonly at: number;
  /** `action`: a step of a simulated user. `result`: how an action or a command ended. `error`: uncaught in a page. */
  readonly kind: 'action' | 'command' | 'result' | 'fault' | 'leader' | 'error';
  /** The member's name; null if the event concerns no single member. */
  readonly member: string | null;
  /** Plain text, which may come from users. */
  readonly text: string;
  /** The log index, if the event is a command in the log. */
  readonly index?: number;
}

const maxEvents = 5000;
const maxTextLength = 1000;

/** The most recent events of one cluster. */
export class Timeline {
  /** In the order in which they were recorded. */
  readonly events: TimelineEvent[] = [];
  /** The number of oldest events that were dropped. */
  dropped = 0;

  /** Adds an event that happens now. */
  record(kind: TimelineEvent['kind'], member: string | null, text: string): void {
    const kept = text.length > maxTextLength ? `${text.slice(0, maxTextLength)}…` : text;
    this.events.push({ at: Date.now(), kind, member, text: kept });
    if (this.events.length > maxEvents) this.dropped += this.events.splice(0, maxEvents / 10).length;
  }
}

const timelines = new WeakMap<object, Timeline>();

export function timelineOf(cluster: object): Timeline {
  const timeline = timelines.get(cluster) ?? new Timeline();
  timelines.set(cluster, timeline);
  return timeline;
}
