/** The outcomes of one attempt to reach the owner of a namespace, and the attempt to run a call at this process. */
import { RaftError } from '../../errors.ts';
import { unlessAborted } from '../../group/calls.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import type { NamespaceServer } from './namespace-server.ts';
import { type CallArgument, type CallKind, type CallResult, runCall } from './owner-calls.ts';

export type Attempt<Value> = { readonly kind: 'done'; readonly value: Value } | FailedAttempt;

export interface FailedAttempt {
  /**
   * - `refused`: nothing has run, because the process does not own the namespace or cannot open it now.
   * - `unreachable`: nothing has run, because the process is not at its address.
   * - `interrupted`: the request may have run.
   */
  readonly kind: 'refused' | 'unreachable' | 'interrupted';
  readonly why: string;
}

/** No process has served a namespace in time. Callers that have no deadline, or their own, try again. */
export class OwnerUnavailable extends RaftError {}

/** The calls that may be repeated although they may have run, because their effect and their result stay valid. */
export const repeatableCalls: ReadonlySet<CallKind> = new Set([
  'keep',
  'join',
  'disconnect',
  'enableAccounts',
  'enableErasure',
  'finishErasure',
  'readFeed',
  'readFeedSnapshot',
  'awaitFeed',
  'registerFeed',
  'findGroup',
  'readRolledBack',
  'createGroup',
  'storeInviteKeys',
  'requestRecovery',
  'maintain',
] as const);

/** These calls return only committed entries, which a previous owner may serve as well. */
const feedCalls: ReadonlySet<CallKind> = new Set(['readFeed', 'readFeedSnapshot', 'awaitFeed'] as const);

/** Returns whether an error can result from an outage of the database, a lost claim or a shutdown. */
export const isOutage = (error: unknown): boolean =>
  error instanceof RaftError && ['STORAGE_FAILED', 'STORAGE_LOST', 'STORAGE_IN_USE', 'CLOSED'].includes(error.code);

/** Runs a call on a shared store, where the claim may end at any moment. */
export async function attemptCall<Kind extends CallKind>(
  server: NamespaceServer,
  kind: Kind,
  argument: CallArgument<Kind>,
): Promise<Attempt<CallResult<Kind>>> {
  const { ended } = server;
  try {
    // A call may answer from memory, which is stale if this process was frozen.
    if (!feedCalls.has(kind)) await unlessAborted(ended, server.checkClaim());
  } catch (error) {
    return { kind: 'refused', why: messageOf(ended.aborted ? ended.reason : error) };
  }
  try {
    return { kind: 'done', value: await unlessAborted(ended, runCall(server, kind, argument)) };
  } catch (error) {
    if (!ended.aborted && !(repeatableCalls.has(kind) && isOutage(error))) throw error;
    return { kind: 'interrupted', why: messageOf(ended.aborted ? ended.reason : error) };
  }
}
