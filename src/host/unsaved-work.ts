/** The refusal of a change of account that would delete the previous user's unsaved work (P25), and its way out. */
import { RaftError } from '../errors.ts';
import type { GroupRecord } from '../storage/database.ts';
import type { Host } from './host.ts';

type Owner = Pick<GroupRecord, 'group' | 'account'>;

/** Whose work has caused each refusal. */
const refusedOwners = /* @__PURE__ */ new WeakMap<object, Owner>();

const discards = /* @__PURE__ */ new WeakMap<object, () => Promise<void>>();

export function unsavedWorkError(owner: Owner): RaftError {
  const message =
    `the previous user of this browser has unsent commands, kept changes or drafts in the group ${owner.group}: let ` +
    'that user open it, or delete them with signOut({ id, discard: true })';
  const error = new RaftError('UNSENT_COMMANDS', message, {
    cause: [owner.group],
    userMessage: 'Someone else has unsaved changes on this device. They can sign in here again to save them.',
  });
  refusedOwners.set(error, owner);
  return error;
}

async function discardWork(host: Host, { group, account }: Owner): Promise<void> {
  // The browser may have passed on since the refusal, and another user's work is not the one that was agreed to.
  const passedOn = new RaftError('NO_SUCH_GROUP', 'the group is stored for another user by now');
  try {
    await host.internals().opener.forget(group, 'accountChange', (record) => {
      if (record.account !== account) throw passedOn;
    });
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    const userMessage = 'This is still open in another tab. Close that tab, and try again.';
    if (error.code === 'INVALID_ARGUMENT') throw new RaftError('STORAGE_IN_USE', error.message, { userMessage });
    if (error.code !== 'NO_SUCH_GROUP') throw error;
  }
}

/** Rethrows the error of an opening call. A refusal first gets its way out, for which that call has the storage. */
export function rethrowWithDiscard(
  error: unknown,
  useHost: (action: (host: Host) => Promise<void>) => Promise<void>,
): never {
  const owner = error instanceof RaftError ? refusedOwners.get(error) : undefined;
  if (owner !== undefined) discards.set(error as RaftError, () => useHost((host) => discardWork(host, owner)));
  throw error;
}

/** Returns the function that deletes the previous user's work, if that has caused `error`. */
export const discardFor = (error: RaftError): (() => Promise<void>) | undefined => discards.get(error);
