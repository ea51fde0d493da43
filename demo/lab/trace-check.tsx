/** "Check your own Raft": the button and the dialog at `lab/#check`, and the opening of trace files. */
import { type ReactElement, type RefObject, useEffect, useRef, useState } from 'react';
import { Button, Dialog, Heading, Modal } from 'react-aria-components';
import { maxTraceMegabytes } from '../../toolkit/trace/formats/trace-files.ts';
import { tabStorage } from '../shared/page-storage.ts';
import { openFirst } from './opening.ts';
import { isPasted, withPasted } from './pasted-logs.ts';
import type { Player } from './player.ts';
import { openTrace, shownFiles } from './tab-run.ts';
import { TraceFile } from './trace-file.tsx';
import { useFrame } from './use-frame.ts';
import './trace-check.css';

const address = '#check';
const draftKey = 'flotilla lab draft';
const sampleName = 'buggy-raft.jsonl';
const sampleUrl = new URL('../../examples/loggers/buggy-raft.jsonl', import.meta.url).href;

/** The site has its own copies, since a student has no package. Vite needs each path as a literal. */
const loggers = [
  ['Go', 'raftlog.go', new URL('../../examples/loggers/raftlog.go?no-inline', import.meta.url)],
  ['Java', 'RaftLog.java', new URL('../../examples/loggers/RaftLog.java?no-inline', import.meta.url)],
  ['JavaScript', 'raft-log.cjs', new URL('../../examples/loggers/raft-log.cjs?no-inline', import.meta.url)],
  ['Python', 'raft_log.py', new URL('../../examples/loggers/raft_log.py?no-inline', import.meta.url)],
  ['Rust', 'raft_log.rs', new URL('../../examples/loggers/raft_log.rs?no-inline', import.meta.url)],
] as const;

const exampleEvent =
  '{"process": "a", "event": "leads", "clock": {"a": 2, "b": 1}, "term": 1, ' +
  '"role": "leader", "votedFor": "a", "commit": 0, "log": [1], "voters": ["a", "b", "c"]}';

type Reading =
  | { readonly kind: 'idle' }
  | { readonly kind: 'busy' }
  | { readonly kind: 'failed'; readonly problem: string };

interface TraceCheckProps {
  readonly player: Player;
  /** The hidden file input, which other menus can click too. */
  readonly input: RefObject<HTMLInputElement | null>;
  /** A trace has replaced the cluster. */
  readonly onOpen: () => void;
  /** Receives the problems that occur while the dialog is closed. */
  readonly onProblem: (problem: string | null) => void;
}

async function fetchSample(): Promise<File[]> {
  const response = await fetch(sampleUrl).catch(() => null);
  if (response?.ok !== true) throw new Error('The sample could not be downloaded. Check your connection.');
  return [new File([await response.blob()], sampleName)];
}

export function TraceCheck({ player, input, onOpen, onProblem }: TraceCheckProps): ReactElement {
  const [isShown, setIsShown] = useState(() => location.hash === address);
  const [reading, setReading] = useState<Reading>({ kind: 'idle' });
  /** The text in the field. It stays there until it has opened as a trace. */
  const [draft, setDraft] = useState(() => tabStorage.getItem(draftKey) ?? '');
  useEffect(() => tabStorage.setItem(draftKey, draft), [draft]);
  const [isAdding, setIsAdding] = useState(true);
  const pastedCount = useFrame(player, () => shownFiles(player).filter(isPasted).length);
  const lastPaste = useRef(Promise.resolve());
  const close = (): void => {
    setIsShown(false);
    setIsAdding(true);
    setReading({ kind: 'idle' });
    if (location.hash === address) history.replaceState(null, '', location.pathname + location.search);
  };
  /** @returns whether the trace has opened */
  const open = async (
    load: () => Promise<readonly File[]> | readonly File[],
    showsDialog = isShown,
  ): Promise<boolean> => {
    onProblem(null);
    setReading({ kind: 'busy' });
    try {
      // The page's first view would otherwise replace the trace.
      await openFirst(player);
      await openTrace(player, await load());
      close();
      onOpen();
      return true;
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      setReading(showsDialog ? { kind: 'failed', problem } : { kind: 'idle' });
      if (showsDialog) setIsShown(true);
      else onProblem(problem);
      return false;
    }
  };
  /** Adds a log to the pasted ones that are open, after the previous paste. A rejected log ends up in the field. */
  const paste = (text: string, source: 'field' | 'page'): void => {
    const load = (): Promise<readonly File[]> => withPasted(isAdding ? shownFiles(player).filter(isPasted) : [], text);
    lastPaste.current = lastPaste.current.then(async () => {
      const hasOpened = await open(load, true);
      if (hasOpened && source === 'field') setDraft((now) => (now === text ? '' : now));
      if (!hasOpened && source === 'page') setDraft((now) => (now === '' || now === text ? text : `${now}\n${text}`));
    });
  };
  return (
    <>
      <Button
        onPress={() => {
          setIsShown(true);
        }}
      >
        Check your own Raft
      </Button>
      <TraceFile
        input={input}
        onFiles={(files) => {
          if (files.length > 0) void open(() => files);
        }}
        onText={(text) => paste(text, 'page')}
      />
      <Modal className="modal" isOpen={isShown} isDismissable onOpenChange={close}>
        <Dialog className="dialog trace-check">
          <header>
            <Heading slot="title">Check your own Raft</Heading>
            <Button onPress={close}>Close</Button>
          </header>
          <p>
            Replay a run of your implementation, in any language, and see the first line that violates a safety rule of
            the Raft paper. Notes name the other rules of its figure 2 that the run breaks. Your files stay in this
            browser.
          </p>
          <div className="trace-sources">
            <section className="trace-drop">
              <h3>Your trace</h3>
              <p>Drop the files of one run here, up to {maxTraceMegabytes} MB in total.</p>
              <Button className="primary" onPress={() => input.current?.click()}>
                Choose files
              </Button>
              <textarea
                className="trace-paste"
                aria-label="Paste a trace"
                placeholder="Or paste a trace here"
                rows={draft === '' ? 1 : 5}
                spellCheck={false}
                autoCapitalize="off"
                autoCorrect="off"
                value={draft}
                onChange={({ target: { value } }) => {
                  setDraft(value);
                  // A phone's keyboard may insert the clipboard without a paste event.
                  if (draft === '' && value.length > 1) paste(value, 'field');
                }}
              />
              {pastedCount > 0 && (
                <label className="trace-adding">
                  <input type="checkbox" checked={isAdding} onChange={({ target }) => setIsAdding(target.checked)} />
                  <span>{`Add it to the ${pastedCount === 1 ? 'log' : `${pastedCount} logs`} pasted before`}</span>
                </label>
              )}
              {draft !== '' && <Button onPress={() => paste(draft, 'field')}>Check this text</Button>}
              <div role="status">{reading.kind === 'busy' && <p>Reading the trace…</p>}</div>
              {reading.kind === 'failed' && (
                <p role="alert" className="error">
                  {reading.problem}
                </p>
              )}
            </section>
            <section>
              <h3>A sample with a real bug</h3>
              <p>A small Python Raft whose voters compare only the lengths of logs.</p>
              <Button onPress={() => void open(fetchSample)}>Open the sample</Button>
              <a href={sampleUrl} download={sampleName}>
                Download
              </a>
            </section>
          </div>
          <Formats />
        </Dialog>
      </Modal>
    </>
  );
}

function Formats(): ReactElement {
  return (
    <>
      <h3>What to log</h3>
      <p>
        Add a logger to your program, as{' '}
        <a href="../docs/examples/loggers.html" target="_blank">
          the loggers’ instructions
        </a>{' '}
        describe. Each is one file:
      </p>
      <ul className="trace-loggers" aria-label="Loggers">
        {loggers.map(([language, name, { href }]) => (
          <li key={name}>
            <a href={href} download={name}>
              {language}
            </a>
          </li>
        ))}
      </ul>
      <p>
        Or write one line of JSON per event, in one file or one per server. <code>clock</code> is a vector clock, and{' '}
        <code>log</code> lists the term of each entry, or objects with a <code>term</code> and a <code>command</code> to
        have commands compared. With <code>voters</code>, a missed majority is a violation.
      </p>
      <pre>
        <code>{exampleEvent}</code>
      </pre>
      <p>GoVector’s ShiViz and DisViz logs, and the traces of etcd-io/raft, open too.</p>
      <h3>For graders</h3>
      <p>
        With the package installed, <code>npx flotilla check FILE...</code> runs the same checks in a terminal. It sets
        an exit status, and prints JSON with <code>--json</code>.
      </p>
    </>
  );
}
