/** A form with two steps, a library's controls and an editor. It is unmounted while the page is blocked. */
import { EditorView } from 'codemirror';
import { type ReactElement, type SyntheticEvent, useState, useSyncExternalStore } from 'react';
import {
  Button,
  CheckboxButton,
  CheckboxField,
  ListBox,
  ListBoxItem,
  Popover,
  Select,
  SelectValue,
} from 'react-aria-components';
import { createRoot } from 'react-dom/client';
import { createGroup, defineMachine, explainFailure, showSyncStatus, trackSync } from '../../src/index.ts';
import { pageEnvironment } from '../../src/sync/page-environment.ts';

declare global {
  interface Window {
    reloads: {
      isHeld(): boolean;
      /** Submits a command outside any event, as a timer does, or a form library after its validation. */
      submit(text: string): void;
      closeGroup(): void;
      /** Shows a failure that a new build ends. */
      fail(): void;
      checks: number;
    };
  }
}

const machine = defineMachine({
  name: 'texts',
  initial: 0,
  apply(count: number, text: string) {
    if (text === 'refused') throw new Error('Not this one.');
    return { state: count + 1, result: null };
  },
});
const group = await createGroup({ machine, outbox: true });
const sync = trackSync(group);

const mountEditor = (parent: HTMLDivElement): (() => void) => {
  const editor = new EditorView({ parent });
  return () => editor.destroy();
};
const mountStatus = (element: HTMLDivElement): (() => void) => showSyncStatus(sync, element);
const cancel = (event: SyntheticEvent): void => event.preventDefault();
const stop = (event: SyntheticEvent): void => event.stopPropagation();

function Booking(): ReactElement {
  const [step, setStep] = useState(1);
  const [name, setName] = useState('');
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        setStep(2);
      }}
    >
      <h2>Booking</h2>
      {step === 1 && <input aria-label="Name" value={name} onChange={({ target }) => setName(target.value)} />}
      <Select aria-label="Meal">
        <Button>
          <SelectValue />
        </Button>
        <Popover>
          <ListBox>
            <ListBoxItem>Fish</ListBoxItem>
          </ListBox>
        </Popover>
      </Select>
      <CheckboxField>
        <CheckboxButton>Vegan</CheckboxButton>
      </CheckboxField>
      <div onPointerDownCapture={stop} onClickCapture={stop}>
        Star
      </div>
      <div data-testid="inner" ref={mountEditor} />
      <a href="#help">Help</a>
      <button type="button" data-reload-safe>
        Preview
      </button>
      <button type="button" onClick={() => sync.submit('like')}>
        Like
      </button>
      <button type="button" data-reload-safe onClick={() => setStep(2)}>
        Skip
      </button>
      <button>{step === 1 ? 'Next' : 'Send'}</button>
      <button type="reset">Reset</button>
      <div ref={mountStatus} />
    </form>
  );
}

function Page(): ReactElement {
  const { state } = useSyncExternalStore(sync.subscribe, sync.getSnapshot);
  const [isOpen, setOpen] = useState(true);
  return (
    <>
      <p id="state">{state}</p>
      {isOpen && state !== 'blocked' && <Booking />}
      <button onClick={() => setOpen(false)}>Close</button>
      <button>Outside</button>
      <div data-testid="outer" ref={mountEditor} />
      <form onSubmit={cancel}>
        <label>
          Card <input data-reload-safe />
        </label>
        <button>Add</button>
      </form>
    </>
  );
}

const root = createRoot(document.querySelector('#root') ?? document.body);
root.render(<Page />);

window.reloads = {
  isHeld: () => pageEnvironment().fields.mayHaveInput(),
  submit: (text) => void sync.submit(text),
  closeGroup: () => group.close(),
  fail() {
    const checkForUpdate = (): Promise<string> => Promise.resolve(`build ${++window.reloads.checks}`);
    const element = document.body.appendChild(document.createElement('div'));
    showSyncStatus(explainFailure(new Error('failed'), { checkForUpdate }), element);
  },
  checks: 0,
};
