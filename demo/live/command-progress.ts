/** Follows a command from its proposal to its answer, and says where it is and what it waits for. */
import type { NodeId, RaftError } from 'flotilla';
import type { DemoGroup } from './class-presence.ts';
import { type CommandRoute, describeRoute, describeWait, extendRoute, type SenderView } from './command-route.ts';
import type { Command } from './machine.ts';
import { sentenceFor } from './sentences.ts';

export interface CommandProgress {
  /** A command that has `failed` had no effect. An `unknown` one may have had one. */
  readonly kind: 'pending' | 'committed' | 'failed' | 'unknown';
  /** The answer, or what the command waits for. */
  readonly text: string;
  /** Where the command has been so far. */
  readonly route: string;
}

export const unknownOutcome = 'The outcome is unknown. See whether the log has the command.';

const isUnknown = (error: unknown): boolean => (error as Partial<RaftError>).outcome === 'unknown';

/** Proposes a command, and calls `show` now and at each change. It never settles if the member's frame is closed. */
export async function followCommand(
  group: DemoGroup,
  command: Command,
  nameOf: (id: NodeId) => string,
  show: (progress: CommandProgress) => void,
): Promise<void> {
  const start = performance.now();
  const earlier = group.pending;
  const proposed = group.propose(command);
  const own = group.pending.find(({ id }) => !earlier.some((each) => each.id === id))?.id;
  let route: CommandRoute = { sender: nameOf(group.memberId), stops: [] };
  let isLate = false;

  const look = (): void => {
    const phase = group.pending.find(({ id }) => id === own)?.phase;
    // It was refused at once, or its answer is about to arrive.
    if (phase === undefined) return;
    const { leader, term } = group.status().member;
    const view: SenderView = { isSent: phase === 'sent', leader: leader && { name: nameOf(leader), term } };
    route = extendRoute(route, view);
    const text = `${isLate ? 'No response yet. ' : ''}${describeWait(route, view)}`;
    show({ kind: 'pending', text, route: describeRoute(route) });
  };
  const subscriptions = [group.on('status', look), group.on('pending', look)];
  look();
  try {
    const result = await proposed.catch((error: unknown) => {
      if (!isUnknown(error)) throw error;
      isLate = true;
      look();
      return proposed.settled;
    });
    const text = `Committed in ${Math.round(performance.now() - start)} ms: ${result}`;
    // The index shows the order, since a retried command can commit behind a later one.
    const entry = proposed.index === null ? '' : ` → entry ${proposed.index}`;
    show({ kind: 'committed', text, route: describeRoute(route) + entry });
  } catch (error) {
    const text = isUnknown(error) ? unknownOutcome : `The command failed. ${sentenceFor(error)}`;
    show({ kind: isUnknown(error) ? 'unknown' : 'failed', text, route: describeRoute(route) });
  } finally {
    for (const unsubscribe of subscriptions) unsubscribe();
  }
}
