/** A tracked group of one tab, with plain and React forms. `window.openForms` opens it. */
import { type ReactElement, useState, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import {
  createGroup,
  defineMachine,
  explainFailure,
  forgetGroup,
  isGroupId,
  openGroup,
  signOut,
  type SyncTracker,
  trackSync,
} from '../../src/index.ts';

interface Forms {
  /** Ends the validation of the React form, which then submits its text. */
  finishValidation(): void;
  /** Submits a command outside any event. */
  submit(text: string): void;
  /** Presses the button Reload of a failure's notice. */
  reload(): void;
  signOut(): Promise<void>;
  forgetGroup(): Promise<void>;
}

declare global {
  interface Window {
    openForms(): Promise<void>;
    forms: Forms;
  }
}

const machine = defineMachine({
  name: 'texts',
  initial: [] as string[],
  apply(state: string[], text: string) {
    if (text === 'refused') throw new Error('Not this one.');
    return { state: [...state, text], result: null };
  },
});

let finishValidation = (): void => undefined;

function Controlled({ sync }: { readonly sync: SyncTracker<string> }): ReactElement {
  // A change of the status renders the fields again.
  useSyncExternalStore(sync.subscribe, sync.getSnapshot);
  const [name, setName] = useState('Saved');
  const [title, setTitle] = useState('Saved');
  const [isDone, setDone] = useState(false);
  return (
    <>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          finishValidation = () => void sync.submit(name.trim().toUpperCase());
        }}
      >
        <input aria-label="Name" value={name} onChange={({ target }) => setName(target.value)} />
      </form>
      <button onClick={() => setName('')}>Clear</button>
      <input aria-label="Title" value={title} onChange={({ target }) => setTitle(target.value)} />
      <button onClick={() => sync.submit(title)}>Rename</button>
      <input aria-label="Blurred" onBlur={({ target }) => sync.submit(target.value)} />
      <input
        aria-label="Done"
        type="checkbox"
        checked={isDone}
        onChange={({ target }) => {
          setDone(target.checked);
          sync.submit('toggle');
        }}
      />
    </>
  );
}

const element = (id: string): HTMLElement => document.getElementById(id) ?? document.body;

window.openForms = async () => {
  const id = location.hash.slice(1);
  const options = { machine, outbox: true };
  const group = await (isGroupId(id) ? openGroup({ ...options, id }) : createGroup(options));
  location.hash = group.id;
  const sync = trackSync(group, {
    drafts: { command: ({ text }) => text },
    texts: { status: (_, { pending, fields }) => (pending > 0 ? 'saving' : `${fields} edited`) },
  });
  const show = (): void => {
    element('state').textContent = `${sync.getSnapshot().notices[0]?.text}, ${group.state.length} saved`;
  };
  sync.subscribe(show);
  group.subscribe(show);

  const form = element('plain') as HTMLFormElement;
  form.onsubmit = (event) => {
    event.preventDefault();
    for (const text of (form.text as HTMLInputElement).value.split(',')) sync.submit(text, { quiet: true });
  };
  element('unrelated').onclick = () => sync.submit('unrelated');
  const input = element('draft') as HTMLInputElement;
  const draft = sync.draft('note');
  draft.subscribe((text = '') => (input.value = text));
  input.oninput = () => draft.type(input.value);
  createRoot(element('root')).render(<Controlled sync={sync} />);

  window.forms = {
    finishValidation: () => finishValidation(),
    submit: (text) => void sync.submit(text),
    reload: () => void explainFailure(new Error('failed')).getSnapshot().notices[0]?.actions[0]?.run(),
    signOut: () => signOut({ id: group.id, discard: true }),
    forgetGroup() {
      group.close();
      return forgetGroup(group.id);
    },
  };
};
