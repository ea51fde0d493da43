/**
 * The file input for traces, and the verdict on an open one. A trace is one file, or one for each process: of a failed
 * browser test, of `npm run simulate -- --trace`, of a class, or of another Raft.
 */
import { type ReactElement, type RefObject, useEffect } from 'react';
import { Button } from 'react-aria-components';
import { LessonLink } from '../lessons/lesson-link.tsx';
import { ruleStatedAs, splitNote } from '../lessons/taught-rules.ts';
import { CopyLink } from './copy-link.tsx';
import { isPasted, withPasted } from './pasted-logs.ts';
import type { Player } from './player.ts';
import { openTrace, shownFiles } from './tab-run.ts';
import { linkTo } from './trace-link.ts';
import { useFrame } from './use-frame.ts';

interface TraceFileProps {
  /** To be clicked for a choice of files. */
  readonly input: RefObject<HTMLInputElement | null>;
  readonly onFiles: (files: readonly File[]) => void;
  readonly onText: (text: string) => void;
}

/** Reports the files that are chosen, and what is dropped or pasted anywhere on the page. */
export function TraceFile({ input, onFiles, onText }: TraceFileProps): ReactElement {
  useEffect(() => {
    const drop = (event: DragEvent): void => {
      if (event.dataTransfer?.types.includes('Files') !== true) return;
      event.preventDefault();
      if (event.type === 'drop') onFiles([...event.dataTransfer.files]);
    };
    const paste = (event: ClipboardEvent): void => {
      const { target, clipboardData } = event;
      if (clipboardData === null) return;
      // A file manager also offers the names of copied files as text.
      const { files } = clipboardData;
      const fields = files.length > 0 ? ':read-write:not(.trace-paste)' : ':read-write';
      if (target instanceof Element && target.matches(fields)) return;
      event.preventDefault();
      const text = clipboardData.getData('text/plain');
      if (files.length > 0) onFiles([...files]);
      else if (text !== '') onText(text);
    };
    addEventListener('paste', paste);
    addEventListener('dragover', drop);
    addEventListener('drop', drop);
    return () => {
      removeEventListener('paste', paste);
      removeEventListener('dragover', drop);
      removeEventListener('drop', drop);
    };
  }, [onFiles, onText]);
  return (
    <input
      ref={input}
      type="file"
      hidden
      multiple
      accept=".jsonl,.ndjson,.json,.log,.txt,text/plain"
      onChange={({ target }) => {
        onFiles([...(target.files ?? [])]);
        // The same file can be chosen again.
        target.value = '';
      }}
    />
  );
}

/** The first rule that was broken in the trace and the way to that moment, or that none was. */
export function BrokenRule({ player }: { readonly player: Player }): ReactElement | null {
  const broken = useFrame(player, (frame) => frame.broken);
  const recording = useFrame(player, () => player.recording);
  // They come before all other records.
  const end = recording.records.findIndex((record) => record.name !== 'Note' || record.isRemark !== true);
  const remarks = recording.records
    .slice(0, end === -1 ? undefined : end)
    .flatMap((record) => (record.name === 'Note' ? [record.text] : []));
  if (broken === null) {
    return remarks.length === 0 ? null : (
      <div role="status" className="violation remark">
        {remarks[0]} <Notes notes={remarks.slice(1)} />
        <PastedLogs player={player} />
      </div>
    );
  }
  const { message, rule, at } = broken;
  return (
    <div role="alert" className="violation">
      <strong>Violation at {(at / 1000).toFixed(1)} s:</strong> {message}.{' '}
      <span className="trace-rule">Rule: {rule}.</span> <LessonLink place={ruleStatedAs(rule)} />{' '}
      <Notes notes={remarks} isSecondary />
      <div className="trace-actions">
        <Button
          onPress={() => {
            player.pause();
            player.seek(at);
          }}
        >
          Jump to the violation
        </Button>
        <CopyLink player={player} label="Copy a link to submit" address={() => linkTo(recording, at)} />
      </div>
      <PastedLogs player={player} />
    </div>
  );
}

/** Says that pasted logs add up, since those of two runs would show violations that neither has. */
function PastedLogs({ player }: { readonly player: Player }): ReactElement | null {
  const count = useFrame(player, () => shownFiles(player).filter(isPasted).length);
  const keepLast = async (): Promise<void> => {
    const last = shownFiles(player).at(-1);
    if (last !== undefined) await openTrace(player, await withPasted([], await last.text()));
  };
  if (count === 0) return null;
  if (count === 1) return <div>Paste another server’s log to add it.</div>;
  return (
    <div>
      {`${count} pasted logs are checked as one run. `}
      <Button onPress={() => void keepLast()}>Check only the last</Button>
    </div>
  );
}

function Note({ note }: { readonly note: string }): ReactElement {
  const { text, place } = splitNote(note);
  return (
    <span>
      {text} <LessonLink place={place} />
    </span>
  );
}

interface NotesProps {
  readonly notes: readonly string[];
  /** Whether the banner already shows a violation, with a rule and a lesson of its own. */
  readonly isSecondary?: boolean;
}

/** Several notes are folded, because the banner takes its room from the ring. */
function Notes({ notes, isSecondary = false }: NotesProps): ReactElement {
  const rules = notes.filter((note) => splitNote(note).place !== undefined).length;
  if (notes.length <= 1 && !(isSecondary && rules > 0)) return <Note note={notes[0] ?? ''} />;
  const topics = [
    ...(rules > 0 ? ['broken rules of figure 2'] : []),
    ...(rules < notes.length ? ['what was guessed or not checked'] : []),
  ];
  return (
    <details className="trace-notes">
      <summary>
        {notes.length === 1 ? '1 note' : `${notes.length} notes`} on {topics.join(', and on ')}
      </summary>
      <ul>
        {notes.map((note) => (
          <li key={note}>
            <Note note={note} />
          </li>
        ))}
      </ul>
    </details>
  );
}
