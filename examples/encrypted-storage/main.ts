import { defineMachine, openRoom, RaftError } from 'flotilla';
import { openDatabase, openIndexedDbStore } from 'flotilla/storage';
import { encryptedStore, WrongPassphraseError } from './encrypted-store.ts';

const diary = defineMachine({
  name: 'diary',
  initial: [] as string[],
  apply: (notes, note: string) => ({ state: [...notes, note], result: null }),
});

const unlock = document.forms[0]!;
const write = document.forms[1]!;
const problem = document.querySelector('[role=alert]')!;
const raw = await openIndexedDbStore('diary').catch((error: unknown) => {
  showError(error);
  throw error;
});

async function open(passphrase: string): Promise<void> {
  const database = await openDatabase({ name: 'diary', store: encryptedStore(raw, passphrase) });
  const group = await openRoom({ machine: diary, name: 'my diary', database, outbox: true });
  group.subscribe((notes) => {
    const items = notes.map((textContent) => Object.assign(document.createElement('li'), { textContent }));
    document.querySelector('ul')!.replaceChildren(...items);
  });
  // A browser that was removed, or has signed out, shows no more data.
  group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
  write.onsubmit = (event) => {
    event.preventDefault();
    group.propose(write.querySelector('input')!.value).catch(showError);
    write.reset();
  };
  [unlock.hidden, write.hidden] = [true, false];
}

function showError(error: unknown): void {
  let text = String(error);
  if (error instanceof RaftError) {
    if (error.cause instanceof WrongPassphraseError) text = 'Wrong passphrase.';
    else text = error.code === 'STORAGE_IN_USE' ? 'The diary is open in another tab.' : error.userMessage;
  }
  problem.textContent = text;
}

unlock.onsubmit = (event) => {
  event.preventDefault();
  problem.textContent = '';
  open(unlock.querySelector('input')!.value).catch(showError);
};
unlock.hidden = false;
