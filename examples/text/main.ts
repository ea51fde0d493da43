import { basicSetup, EditorView } from 'codemirror';
import { openFromUrl, type RaftError } from 'flotilla';
import { yCollab } from 'y-codemirror.next';
import { applyUpdate, Doc, encodeStateAsUpdate } from 'yjs';
import { notes } from './notes.ts';

const template = 'Agenda\n\n1. \n';

const showConnection = (text = '') => (document.querySelector('#connection')!.textContent = text);

function fail(error: unknown): never {
  document.body.replaceChildren((error as RaftError).userMessage);
  throw error;
}

const group = await openFromUrl({
  machine: notes,
  signaling: 'ws://127.0.0.1:8787',
  waiting: ({ reason }) => showConnection(reason),
}).catch(fail);
showConnection(group.status().problem);
group.on('status', () => showConnection(group.status().problem));

const doc = new Doc();
const text = doc.getText();
const status = document.querySelector('[role=status]')!;

group.subscribe((whole) => whole && applyUpdate(doc, whole, group));
doc.on('update', (update, origin) => {
  // With no timeout, the command stays pending while this page is offline.
  if (origin !== group) void group.propose({ update }, { timeoutMs: Infinity });
});

if (group.state === null) {
  const beginning = new Doc();
  beginning.getText().insert(0, template);
  await group
    .propose({ update: encodeStateAsUpdate(beginning), isBeginning: true }, { timeoutMs: Infinity })
    .catch(fail);
}

new EditorView({
  doc: text.toJSON(),
  parent: document.querySelector('main')!,
  extensions: [basicSetup, yCollab(text, null)],
});
document.querySelector('a')!.href = location.href;

// One tab saves the text: here to this browser, in a real application to your server.
group.runInOneTab(async ({ signal }) => {
  while (!signal.aborted) {
    localStorage.setItem('notes', text.toJSON());
    status.textContent = `Saved by this tab at ${new Date().toLocaleTimeString()}.`;
    await new Promise((resolve) => setTimeout(resolve, 2000));
  }
  status.textContent = '';
});

// A browser that was removed, or has signed out, shows no more data.
group.on('stopped', ({ userMessage }) => document.body.replaceChildren(userMessage));
