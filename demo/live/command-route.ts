/** Derives the route of a command from what its sender knows. A sender resends its commands to each new leader. */

interface Leader {
  readonly name: string;
  readonly term: number;
}

export interface SenderView {
  readonly isSent: boolean;
  /** Null while the sender knows no leader. */
  readonly leader: Leader | null;
}

export interface CommandRoute {
  readonly sender: string;
  /** The leaders to which the command was sent, in order. Null stands for a wait without a leader. */
  readonly stops: readonly (Leader | null)[];
}

export function extendRoute(route: CommandRoute, { isSent, leader }: SenderView): CommandRoute {
  const last = route.stops.at(-1);
  const isNew = leader === null ? last !== null : isSent && last?.term !== leader.term;
  return isNew ? { ...route, stops: [...route.stops, leader] } : route;
}

export function describeRoute({ sender, stops }: CommandRoute): string {
  const first = stops.findIndex((stop) => stop !== null);
  const steps = stops.map((stop, i) => {
    if (stop === null) return 'no leader';
    if (i > first) return `retried at ${stop.name} in term ${stop.term}`;
    return stop.name === sender
      ? `taken as leader in term ${stop.term}`
      : `forwarded to ${stop.name} in term ${stop.term}`;
  });
  return [`Proposed in ${sender}`, ...steps].join(' → ');
}

export function describeWait({ sender }: CommandRoute, { isSent, leader }: SenderView): string {
  if (leader === null) {
    return isSent
      ? `${sender} now knows no leader, and will retry with the next one. The command may still be committed.`
      : `It waits in ${sender} for a leader, and is in no log yet.`;
  }
  if (!isSent) return `It waits in ${sender} to be sent to the leader, ${leader.name}.`;
  return leader.name === sender
    ? `The leader, ${sender}, waits for a majority to store it.`
    : `${sender} waits for the leader, ${leader.name}, to commit it, and resends it if no answer comes.`;
}
