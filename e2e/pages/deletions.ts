/** A list with accounts, a sync status, a draft and a history, for `deletions.spec.ts`. */
import { explainFailure, openRoom, showSyncStatus, signOut, type SyncTracker, trackSync } from '../../src/index.ts';
import { list, type ListCommand, type ListGroup } from '../../test/sync/random-users/list.ts';

export interface DeletionsPage {
  readonly group: ListGroup;
  readonly sync: SyncTracker<ListCommand, null>;
  readonly signIn: (server: string, user: string) => Promise<void>;
  readonly signOut: typeof signOut;
}

async function signIn(server: string, user: string): Promise<void> {
  const options = { machine: list, server, token: () => user, outbox: true, history: true, iceServers: [] };
  const group = await openRoom(options).catch((error: unknown) => {
    showSyncStatus(explainFailure(error, { noun: 'list', reopen: () => void signIn(server, user) }), document.body);
    throw error;
  });
  const sync = trackSync(group, {
    describe: (command) => (command.op === 'add' ? command.text : command.op),
    drafts: { command: ({ text }) => ({ op: 'add', text }) },
  });
  sync.subscribe(({ notices }) => (document.body.textContent = JSON.stringify(notices)));
  Object.assign(globalThis, { group, sync });
}

Object.assign(globalThis, { signIn, signOut });
