/** The input for commands, with the outcome of the last one. */
import type { RaftError } from 'flotilla';
import { type ReactElement, type ReactNode, type SyntheticEvent, useRef, useState } from 'react';
import type { DemoGroup } from './class-presence.ts';
import { examples, parseCommand } from './machine.ts';
import { sentenceFor } from './sentences.ts';

type Outcome =
  | { readonly kind: 'pending' | 'committed'; readonly text: string }
  | { readonly kind: 'failed'; readonly text: string };

function ending(error: unknown): string {
  const isOpen = (error as Partial<RaftError>).outcome === 'unknown';
  return isOpen ? 'No response yet. The command may still be committed.' : `The command failed. ${sentenceFor(error)}`;
}

interface CommandLineProps {
  /** Null while there is no member to propose through. */
  readonly group: DemoGroup | null;
  /** Further controls, before the input. */
  readonly children?: ReactNode;
}

export function CommandLine({ group, children }: CommandLineProps): ReactElement {
  const isStopped = group === null;
  const [text, setText] = useState('');
  const [outcome, setOutcome] = useState<Outcome | null>(null);
  const newest = useRef(0);
  const input = useRef<HTMLInputElement>(null);

  const propose = async (line: string): Promise<void> => {
    if (group === null) return;
    const command = parseCommand(line);
    if (command === null) {
      setOutcome({ kind: 'failed', text: `Unknown command. Try one of: ${examples.join(', ')}` });
      return;
    }
    const number = ++newest.current;
    const show = (shown: Outcome): void => {
      if (number === newest.current) setOutcome(shown);
    };
    setText('');
    show({ kind: 'pending', text: `Proposed: ${line}` });
    const start = performance.now();
    const committed = (result: string): void => {
      show({ kind: 'committed', text: `Committed in ${Math.round(performance.now() - start)} ms: ${result}` });
    };
    const failed = (error: unknown): void => {
      show({ kind: 'failed', text: ending(error) });
    };
    const proposed = group.propose(command);
    await proposed.then(committed, failed);
    // A command without an answer in time may still take effect, and then the page says so.
    await proposed.settled.then(committed, failed);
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
