/** A form of five fields and two steps, in each of the ways that docs/guides/forms.md shows. A test picks the import. */
import { formDraft, openFromUrl, showSyncStatus, trackSync } from 'flotilla';
import 'flotilla/sync-status.css';
import { showForm } from './hook-form.jsx';
import { machine } from './rules.js';

const group = await openFromUrl({ machine, signaling: '/signaling', outbox: true, autopilot: true });
const sync = trackSync(group, { noun: 'rota', checkForUpdate: '/', describe: ({ name, day }) => `${name} on ${day}` });
showSyncStatus(sync, document.querySelector('#status'));

const draft = formDraft(group, 'shift', {
  initial: { name: '', phone: '', day: '', note: '', hasCar: false },
  edit: ({ name, phone, day, note, hasCar }) => ({ name, phone, day, note, hasCar }),
});
showForm(draft, document.querySelector('#form'));

const itemOf = ({ name, phone, day, note, hasCar }) =>
  Object.assign(document.createElement('li'), { textContent: [name, phone, day, note, hasCar].join(', ') });
group
  .select((shifts) => shifts, { optimistic: true })
  .subscribe((shifts) => document.querySelector('#shifts').replaceChildren(...shifts.map(itemOf)));

// The test checks who votes.
globalThis.rota = group;
