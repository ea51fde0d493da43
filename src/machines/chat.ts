/** A chat machine: all members see the messages in the same order. */
import { orInvalid } from '../arguments.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { Table } from '../encoding/immutable-sorted-map.ts';
import type { ApplyContext } from '../machine/machine.ts';
import { type Applied, defineMachine, type ReducerMachine } from '../machine/define/reducer.ts';
import { checkedBy } from '../machine/define/schema.ts';
import { checkText, fieldsOf } from './checks.ts';
import { emptyTable } from './empty-table.ts';

/** A command of the `chat` machine: posts one message. */
export interface ChatCommand {
  /** The message text, 1 to 10,000 characters. */
  readonly say: string;
  /** The author's display name, up to 100 characters. */
  readonly as: string;
}

/** A message in the state of the `chat` machine. */
export interface ChatMessage {
  /** The message text. */
  readonly text: string;
  /** The display name that the author chose. It is not authenticated. */
  readonly name: string;
  /** The id of the member that proposed the message. */
  readonly member: NodeId;
  /** When the message was posted, in milliseconds since the Unix epoch by the leader's wall clock. For display only. */
  readonly time: number;
}

/** The state of the `chat` machine: messages keyed by log index, oldest first. */
export type ChatState = Table<Index, ChatMessage>;

/**
 * Creates a chat machine, in which all members see messages in the same order. A command returns the message's index.
 */
export function chat(name = 'chat'): ReducerMachine<ChatState, ChatCommand, Index> {
  return defineMachine({ name, initial: emptyTable<Index, ChatMessage>(), command: checkedBy(check), apply });
}

/**
 * Returns up to `limit` messages with an index greater than `after`, oldest first.
 * @throws RaftError INVALID_ARGUMENT
 */
export function messagesAfter(
  state: ChatState,
  after: Index,
  limit: number = Number.POSITIVE_INFINITY,
): (ChatMessage & { readonly index: Index })[] {
  return orInvalid(() => {
    const found: (ChatMessage & { readonly index: Index })[] = [];
    for (const [index, message] of state.from(after + 1)) {
      if (found.length >= limit) break;
      found.push({ index, ...message });
    }
    return found;
  }, 'messagesAfter expects a chat state and an index: ');
}

function check(command: unknown): asserts command is ChatCommand {
  const fields = fieldsOf(command);
  checkText(fields, 'say', 1, 10_000);
  checkText(fields, 'as', 0, 100);
}

function apply(
  state: ChatState,
  { say, as }: ChatCommand,
  { index, proposer, wallTime: time }: ApplyContext,
): Applied<ChatState, Index> {
  return { state: state.set(index, { text: say, name: as, member: proposer, time }), result: index };
}
