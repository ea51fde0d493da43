/**
 * Decides when a room at a relative `server` may be opened. A stored room opens at once. Any other waits for the
 * server's answer: without the key, a page cannot sign in, and might create a second group beside the hosted one.
 */
import { pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { unlessAborted } from '../../group/calls.ts';
import { describeCause } from '../../group/cause-sentences.ts';
import type { Cause } from '../../group/cause.ts';
import type { WaitingListener } from '../../group/status.ts';
import type { Host } from '../../host/host.ts';
import type { RelativeServer } from '../../host/relative-server.ts';
import type { GroupRecord } from '../../storage/database.ts';

interface RelativeRoom {
  readonly host: Host;
  readonly server: RelativeServer;
  /** Whether the address has a name, at which the user may have an account. */
  readonly isNamed: boolean;
  /** The stored groups that the call may open. */
  readonly stored: readonly GroupRecord[];
  readonly waiting?: WaitingListener;
  readonly signal?: AbortSignal;
}

/** @param open receives the server's key, or null to use its address only for signaling */
export async function openRelativeRoom<Opened>(
  room: RelativeRoom,
  open: (key: string | null) => Promise<Opened>,
): Promise<Opened> {
  const { server, stored, isNamed } = room;
  if (stored.length === 0) return open(await waitForKey(room));
  const key = server.keyAmong(stored);
  try {
    return await open(key);
  } catch (error) {
    // A reinstalled server cannot read a sign-in that is encrypted for its former key.
    if (!isNamed || !(error instanceof RaftError) || error.code !== 'INVALID_ARGUMENT') throw error;
    const current = await waitForKey(room);
    if (current === key) throw error;
    return open(current);
  }
}

/** @throws RaftError NOT_ALLOWED as a sign-in would; ABORTED, CLOSED, SIGNED_OUT */
async function waitForKey({ host, server, isNamed, waiting, signal }: RelativeRoom): Promise<string | null> {
  const { groups, addTask } = host.internals();
  const { reach } = groups.connector;
  let endTask = (): void => undefined;
  const ended = new Promise<never>((_resolve, end) => {
    endTask = addTask({ place: { signaling: server.address }, pause: () => undefined, resume: () => undefined, end });
  });
  const wait = <Value>(step: Promise<Value>): Promise<Value> => unlessAborted(signal, Promise.race([step, ended]));
  try {
    for (let answer = server.answer ?? (await wait(server.ask())); ; answer = await wait(server.ask())) {
      if (answer.kind === 'key') return answer.key;
      if (answer.kind === 'no-key' && !isNamed && reach.others) return null;
      if (answer.kind === 'refused' && answer.reason === 'unauthorized' && isNamed) {
        throw new RaftError('NOT_ALLOWED', 'the server has refused this page: it is not authorized', {
          userMessage: 'You do not have access to this. Check that you are signed in.',
        });
      }
      const cause: Cause = reach.isOffline?.() === true ? { kind: 'offline' } : server.cause;
      waiting?.({ present: 1, signaling: 'connecting', reason: describeCause(cause, 0) }, cause);
      await wait(pause(groups.platform.clock, server.nextRetryMs()));
    }
  } finally {
    endTask();
  }
}
