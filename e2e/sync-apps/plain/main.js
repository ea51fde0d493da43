/** A guest list without a framework or a bundler. Its commands are strings, and its field has a draft. */
import {
  defineMachine,
  explainFailure,
  openFromUrl,
  showSyncStatus,
  trackSync,
} from '/node_modules/flotilla/dist/flotilla.js';

const machine = defineMachine({
  name: 'guests',
  initial: [],
  apply(guests, name) {
    if (guests.length >= 2) throw new Error('The table is full.');
    return { state: [...guests, name], result: null };
  },
});

const status = document.querySelector('#status');
const list = document.querySelector('ul');
const input = document.querySelector('#guest');

const group = await openFromUrl({ machine, signaling: '/signaling', outbox: true }).catch((error) => {
  showSyncStatus(explainFailure(error, { noun: 'list' }), status);
  throw error;
});
const sync = trackSync(group, {
  noun: 'list',
  describe: (name) => name,
  drafts: { command: ({ text }, guests) => (guests.includes(text) ? null : text) },
});
showSyncStatus(sync, status);
sync.subscribe(({ state }) => (list.hidden = state === 'blocked'));

const draft = sync.draft('guest');
draft.subscribe((text = '') => (input.value = text));
input.addEventListener('input', () => draft.type(input.value));
document.querySelector('#invite').addEventListener('click', draft.save);

const itemOf = (name) => Object.assign(document.createElement('li'), { textContent: name });
group
  .select((guests) => guests, { optimistic: true })
  .subscribe((guests) => list.replaceChildren(...guests.map(itemOf)));
