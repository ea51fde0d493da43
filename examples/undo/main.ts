import { openFromUrl, type RaftError } from 'flotilla';
import { edit, plan } from './plan.ts';
import { UndoHistory } from './undo-history.ts';

const signaling = 'ws://127.0.0.1:8787';
const days = ['Friday', 'Saturday', 'Sunday'];

const showConnection = (text = '') => (document.querySelector('#connection')!.textContent = text);

function fail(error: unknown): never {
  document.body.replaceChildren((error as RaftError).userMessage);
  throw error;
}

const group = await openFromUrl({
  machine: plan,
  signaling,
  outbox: true,
  waiting: ({ reason }) => showConnection(reason),
}).catch(fail);
showConnection(group.status().problem);
group.on('status', () => showConnection(group.status().problem));

const status = document.querySelector('[role=status]')!;
const undo = document.querySelector<HTMLButtonElement>('#undo')!;
const redo = document.querySelector<HTMLButtonElement>('#redo')!;

function showError(error: unknown) {
  status.textContent = (error as RaftError).userMessage;
}

const history = new UndoHistory(group, showError);
// The outbox also sends the edits from before a reload, and those of a tab that has closed meanwhile.
const watched = new Set<number>();
function watchRestored() {
  for (const { id, settled } of group.restored) {
    if (!watched.has(id)) settled.catch(showError);
    watched.add(id);
  }
}
watchRestored();
group.on('pending', watchRestored);
group.upgrade({ timeoutMs: Infinity }).catch(showError);

/** The fields with unsaved text, which a remote change must not erase. */
const drafts = new Set<HTMLInputElement>();

const inputs = days.map((day) => {
  const label = document.createElement('label');
  const name = document.createElement('span');
  const input = document.createElement('input');
  name.textContent = day;
  input.name = day;
  input.oninput = () => {
    drafts.add(input);
    render();
  };
  input.onchange = () => {
    drafts.delete(input);
    act(() => history.propose(edit(group.optimistic, day, input.value)));
  };
  // No `change` event ends a draft that equals the original text.
  input.onblur = () => {
    drafts.delete(input);
    render();
  };
  label.append(name, input);
  document.querySelector('form')!.append(label);
  return input;
});

function render() {
  for (const input of inputs) if (!drafts.has(input)) input.value = group.optimistic[input.name]?.text ?? '';
  // A click on Undo first saves the draft, and then undoes it.
  undo.disabled = !history.canUndo && drafts.size === 0;
  redo.disabled = !history.canRedo;
}

function act(action: () => void) {
  status.textContent = '';
  action();
  render();
}

undo.onclick = () => act(() => history.undo());
redo.onclick = () => act(() => history.redo());
document.querySelector('a')!.href = group.invite;

group.subscribe(render);
group.on('pending', render);

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
