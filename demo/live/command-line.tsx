/** The input for commands, and each command's progress. A failure stays until the user dismisses it. */
import type { NodeId } from 'flotilla';
import { type ReactElement, type ReactNode, type SyntheticEvent, useRef, useState } from 'react';
import { letterOf } from '../view/names.ts';
import type { DemoGroup } from './class-presence.ts';
import type { Classroom } from './classroom.ts';
import { type CommandProgress, followCommand, unknownOutcome } from './command-progress.ts';
import { type Command, examples, parseCommand } from './machine.ts';
import { sentenceFor } from './sentences.ts';

interface ListedCommand extends CommandProgress {
  readonly number: number;
  readonly line: string;
  readonly through: DemoGroup;
}

/** How many committed commands stay when another is proposed. */
const keptCommits = 1;

/** Updates a command, or else adds it at the top. */
function withCommand(listed: readonly ListedCommand[], command: ListedCommand): readonly ListedCommand[] {
  const index = listed.findIndex(({ number }) => number === command.number);
  if (index !== -1) return listed.with(index, command);
  const dropped = listed.filter(({ kind }) => kind === 'committed').slice(keptCommits);
  return [command, ...listed.filter((each) => !dropped.includes(each))];
}

/** A member whose frame was closed never answers. */
function asShown(command: ListedCommand, running: readonly DemoGroup[]): ListedCommand {
  if (command.kind !== 'pending' || running.includes(command.through)) return command;
  return { ...command, kind: 'unknown', text: `Its member stopped in this tab before it answered. ${unknownOutcome}` };
}

interface CommandLineProps {
  /** Null while there is no member to propose through. */
  readonly group: DemoGroup | null;
  /** All members that run in this page. */
  readonly running: readonly DemoGroup[];
  readonly classroom: Classroom | null;
  /** Further controls, before the input. */
  readonly children?: ReactNode;
}

export function CommandLine({ group, running, classroom, children }: CommandLineProps): ReactElement {
  const isStopped = group === null;
  const [text, setText] = useState('');
  const [listed, setListed] = useState<readonly ListedCommand[]>([]);
  const newest = useRef(0);
  const input = useRef<HTMLInputElement>(null);
  const list = useRef<HTMLOListElement>(null);
  const nameOf = (id: NodeId): string => letterOf(classroom?.cluster.shownId(id) ?? id);

  const propose = async (line: string): Promise<void> => {
    if (group === null || line.trim() === '') return;
    const number = ++newest.current;
    const show = (progress: CommandProgress): void => {
      setListed((before) => withCommand(before, { ...progress, number, line, through: group }));
      // It had no effect, so the user can correct it or propose it again.
      if (progress.kind === 'failed' && number === newest.current) setText((typed) => typed || line);
    };
    let command: Command;
    try {
      command = parseCommand(line);
    } catch (error) {
      show({ kind: 'failed', text: sentenceFor(error), route: 'Not proposed' });
      return;
    }
    setText('');
    await followCommand(group, command, nameOf, show);
  };

  const dismiss = (number: number): void => {
    setListed((before) => before.filter((each) => each.number !== number));
    list.current?.focus();
  };

  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    void propose(text);
  };

  return (
    <form className="command-line" onSubmit={submit}>
      <label htmlFor="command">Command</label>
      <div className="row">
        {children}
        <input
          id="command"
          ref={input}
          value={text}
          onChange={(event) => {
            setText(event.target.value);
          }}
          placeholder={examples[0]}
          autoComplete="off"
          spellCheck={false}
          disabled={isStopped}
        />
        {/* The second half of a double click would repeat a command that has failed. */}
        <button
          className="primary"
          disabled={isStopped}
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          Propose
        </button>
      </div>
      <p className="examples">
        Try{' '}
        {examples.map((example) => (
          <button
            key={example}
            type="button"
            className="example"
            disabled={isStopped}
            onClick={() => {
              setText(example);
              input.current?.focus();
            }}
          >
            {example}
          </button>
        ))}
      </p>
      <ol className="commands" ref={list} tabIndex={-1} aria-label="Your proposals" aria-live="polite">
        {listed.map((each) => (
          <CommandRow key={each.number} command={asShown(each, running)} dismiss={() => dismiss(each.number)} />
        ))}
      </ol>
    </form>
  );
}

interface CommandRowProps {
  readonly command: ListedCommand;
  readonly dismiss: () => void;
}

function CommandRow({ command: { kind, line, text, route }, dismiss }: CommandRowProps): ReactElement {
  return (
    <li>
      <div>
        <code translate="no">{line}</code> <span className={`outcome ${kind}`}>{text}</span>
        <small>{route}</small>
      </div>
      {(kind === 'failed' || kind === 'unknown') && (
        <button type="button" aria-label={`Dismiss ${line}`} onClick={dismiss}>
          Dismiss
        </button>
      )}
    </li>
  );
}
