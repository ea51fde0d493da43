/** Derives the clients that the ring draws at a moment from the operations of a run. */
import type { NodeId } from 'flotilla';
import type { OperationRecord } from '../../toolkit/trace/records.ts';

/** A client stays connected for this long after its response, in milliseconds. */
const connectedMs = 3000;
/** The number of clients that fit below the ring. */
const mostClients = 2;

/** A client's latest request. */
export interface ClientRequest {
  readonly member: NodeId;
  readonly text: string;
  readonly status: NonNullable<OperationRecord['outcome']> | 'waiting';
  readonly response: string;
  readonly isConnected: boolean;
}

/** Returns the latest request, after any request to another member that was still pending when it was sent. */
export function requestsAt(operations: readonly OperationRecord[], time: number): readonly ClientRequest[] {
  const sent = operations.filter(({ invoked }) => invoked <= time);
  const latest = sent.at(-1);
  if (latest === undefined) return [];
  const concurrent = sent.filter(
    ({ node, returned }) => node !== latest.node && (returned === null || returned > latest.invoked),
  );
  return [...concurrent, latest].slice(-mostClients).map((operation) => requestAt(operation, time));
}

export function requestAt({ node, text, returned, outcome, answer }: OperationRecord, time: number): ClientRequest {
  const status = returned === null || returned > time || outcome === null ? 'waiting' : outcome;
  const isRead = text.endsWith('?');
  const value = answer === null || answer === 'null' ? 'no value' : answer.replaceAll('"', '');
  const responses = {
    waiting: 'waiting…',
    done: `✓ ${isRead ? value : 'success'}`,
    'not-done': '✗ failed',
    unknown: 'no result',
  };
  return {
    member: node,
    text: isRead ? `read ${text.slice(0, -1)}` : text,
    status,
    response: responses[status],
    isConnected: returned === null || time < returned + connectedMs,
  };
}
