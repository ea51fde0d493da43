/** The input for commands, with the outcome of the last one. */
import type { RaftError } from 'flotilla';
import { type ReactElement, type ReactNode, type SyntheticEvent, useRef, useState } from 'react';
import type { DemoGroup } from './class-presence.ts';
import { type Command, examples, parseCommand } from './machine.ts';
import { sentenceFor } from './sentences.ts';

type Outcome =
  | { readonly kind: 'pending'; readonly text: string; readonly through: DemoGroup }
  | { readonly kind: 'committed' | 'failed'; readonly text: string };

const unknown: Outcome = { kind: 'failed', text: 'The outcome is unknown. See whether the log has the command.' };

const isUnknown = (error: unknown): boolean => (error as Partial<RaftError>).outcome === 'unknown';

interface CommandLineProps {
  /** Null while there is no member to propose through. */
  readonly group: DemoGroup | null;
  /** Further controls, before the input. */
  readonly children?: ReactNode;
}

export function CommandLine({ group, children }: CommandLineProps): ReactElement {
  const isStopped = group === null;
  const [text, setText] = useState('');
  const [last, setOutcome] = useState<Outcome | null>(null);
  // A member whose frame was closed never answers.
  const outcome = last?.kind === 'pending' && last.through !== group ? unknown : last;
  const newest = useRef(0);
  const input = useRef<HTMLInputElement>(null);

  const propose = async (line: string): Promise<void> => {
    if (group === null) return;
    const number = ++newest.current;
    const show = (shown: Outcome): void => {
      if (number === newest.current) setOutcome(shown);
    };
    let command: Command;
    try {
      command = parseCommand(line);
    } catch (error) {
      show({ kind: 'failed', text: sentenceFor(error) });
      return;
    }
    setText('');
    show({ kind: 'pending', text: `Proposed: ${line}`, through: group });
    const start = performance.now();
    const proposed = group.propose(command);
    try {
      const result = await proposed.catch((error: unknown) => {
        if (!isUnknown(error)) throw error;
        show({ kind: 'pending', text: 'No response yet. The command may still be committed.', through: group });
        return proposed.settled;
      });
      show({ kind: 'committed', text: `Committed in ${Math.round(performance.now() - start)} ms: ${result}` });
    } catch (error) {
      show(isUnknown(error) ? unknown : { kind: 'failed', text: `The command failed. ${sentenceFor(error)}` });
      // It had no effect, so the user can correct it or propose it again.
      if (!isUnknown(error) && number === newest.current) setText((typed) => typed || line);
    }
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
        <button className="primary" disabled={isStopped}>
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
      <p role="status" className={`outcome ${outcome?.kind ?? 'none'}`}>
        {outcome?.text ?? ' '}
      </p>
    </form>
  );
}
