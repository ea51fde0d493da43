/** The sentences of the booking sheet that depend on its state or on a command. */
import { type BookingCommand, type Hall, sideNames } from './machine.ts';

/** The user's last booking or cancellation that took effect. */
export interface Step {
  readonly op: 'book' | 'free';
  readonly seat: string;
}

interface Viewer {
  /** Her seats. */
  readonly own: readonly string[];
  readonly step: Step | null;
  readonly mayBook: boolean;
}

/** Returns the line above the seats. It follows from the state, because others can undo the user's last step. */
export function statusOf({ isOpen, rows, seatsInRow, sold }: Hall, { own, step, mayBook }: Viewer): string {
  const isSoldOut = Object.keys(sold).length === rows * seatsInRow;
  const obstacle = isOpen ? (isSoldOut ? 'All seats are sold.' : null) : 'The sale is closed.';
  const outcome = step && outcomeOf(step, sold, own);
  const sentences = [outcome, obstacle].filter((sentence) => sentence !== null);
  if (sentences.length > 0) return sentences.join(' ');
  return mayBook ? 'Tap a free seat to book it.' : 'The sale is open.';
}

function outcomeOf({ op, seat }: Step, sold: Hall['sold'], own: readonly string[]): string | null {
  if (own.includes(seat)) return `Seat ${seat} is yours.`;
  if (op === 'book') return `Your booking of seat ${seat} was cancelled.`;
  return sold[seat] === undefined ? `Seat ${seat} is free again.` : null;
}

/** Returns the words with which the sync status lists a change that was not saved. */
export function describe(command: BookingCommand): string {
  if (command.op === 'book') return `Book seat ${command.seat}`;
  if (command.op === 'free') return `Cancel ${command.was.name}’s booking of seat ${command.seat}`;
  if (command.op === 'name') return `Name: ${command.name}`;
  if (command.op === 'sale') return command.isOpen ? 'Open the sale' : 'Close the sale';
  return `${sideNames[command.side]}: ${command.count}`;
}
