import { explainFailure, openFromUrl, showSyncStatus, trackSync } from 'flotilla';
import 'flotilla/sync-status.css';
import { edit, plan } from './plan.ts';

const signaling = 'ws://127.0.0.1:8787';
const days = ['Friday', 'Saturday', 'Sunday'];

const status = document.querySelector('#status')!;
const undo = document.querySelector<HTMLButtonElement>('#undo')!;
const redo = document.querySelector<HTMLButtonElement>('#redo')!;

const group = await openFromUrl({
  machine: plan,
  signaling,
  waiting: ({ reason }) => status.replaceChildren(reason),
}).catch((error: unknown) => {
  showSyncStatus(explainFailure(error, { noun: 'plan' }), status);
  throw error;
});

const sync = trackSync(group, {
  noun: 'plan',
  invert: (_, inverse) => inverse, // the reducer returns it
  describe: ({ day, entry }) => `${day}: ${entry.text}`,
  drafts: {
    value: (day, days) => days[day]?.text ?? '',
    command: ({ field, text }, days) => (text === days[field]?.text ? null : edit(days, field, text)),
  },
});
showSyncStatus(sync, status);

for (const day of days) {
  const label = document.createElement('label');
  const input = document.createElement('input');
  const draft = sync.draft(day);
  // A draft hides other users' changes while this user types.
  const render = () => (input.value = draft.getSnapshot() ?? group.optimistic[day]?.text ?? '');
  draft.subscribe(render);
  group.subscribe(render);
  group.on('pending', render);
  input.dataset.reloadSafe = '';
  input.oninput = () => draft.type(input.value);
  input.onblur = draft.save;
  input.onkeydown = ({ key, isComposing }) => {
    if (key === 'Enter' && !isComposing) draft.save();
  };
  label.append(Object.assign(document.createElement('span'), { textContent: day }), input);
  document.querySelector('form')!.append(label);
}

undo.onclick = sync.undo;
redo.onclick = sync.redo;
document.querySelector('a')!.href = group.invite;

sync.subscribe(({ state, canUndo, canRedo }) => {
  undo.ariaDisabled = String(!canUndo);
  redo.ariaDisabled = String(!canRedo);
  document.querySelector('form')!.hidden = state === 'blocked';
});

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
