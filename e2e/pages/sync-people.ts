/** A group with roles, and its sync status. The heading is the user's id. */
import {
  bindForm,
  formDraft,
  inviteLink,
  openInApp,
  personalLinkStatus,
  showSyncStatus,
  trackSync,
} from '../../src/index.ts';
import '../../src/sync/sync-status.css';
import { page as machine } from '../access-control.ts';

declare global {
  var club: {
    invite(): string;
    introduce(name: string): void;
    submit(text: string): void;
    setRole(name: string, role: 'owner' | 'editor'): Promise<void>;
    role(): string | undefined;
    isStored(): boolean;
    showPanel(): void;
  };
}

async function start(): Promise<void> {
  const signaling = new URLSearchParams(location.search).get('signaling') ?? '';
  const group = await openInApp({ machine, signaling, iceServers: [], outbox: true, create: true });
  const sync = trackSync(group, { noun: 'club', describe: String });
  bindForm(formDraft(group, 'note', { initial: { note: '' } }), document.querySelector('form'));
  showSyncStatus(sync, document.querySelector('#status'));
  globalThis.club = {
    invite: () => inviteLink(group.invite),
    introduce(name) {
      group.presence.set({ name });
      sync.submit(name);
    },
    submit: (text) => void sync.submit(text),
    async setRole(name, role) {
      const user = group.users.list.find((each) => each.name === name);
      if (user === undefined) throw new Error(`${name} is not listed`);
      await group.users.setRole(user.id, role);
    },
    role: () => group.me?.role,
    isStored: () => group.pending.every(({ isPersisted }) => isPersisted),
    showPanel: () => void showSyncStatus(personalLinkStatus(group), document.querySelector('#panel')),
  };
  sync.subscribe(() => document.querySelector('h1')?.replaceChildren(group.me?.id ?? ''));
}

void start();
