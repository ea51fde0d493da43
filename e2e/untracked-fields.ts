/** The source of two text fields that use `propose` and `settled`, and report failures without `trackSync`. */
export const untrackedFields = `
import { defineMachine, type RaftError } from 'flotilla';
import { hooksFor } from 'flotilla/react';
import { useState } from 'react';

export const card = defineMachine({
  name: 'card',
  initial: { title: '' },
  apply: (state, { title }: { title: string }) => ({ state: { ...state, title }, result: null }),
});
const { useGroup, useReplicated } = hooksFor(card);

function useTitle() {
  const group = useGroup();
  const title = useReplicated((state) => state.title, { optimistic: true });
  const [problem, setProblem] = useState('');
  async function save(text: string): Promise<boolean> {
    const report = (error: RaftError) => setProblem(error.userMessage);
    const proposal = group.propose({ title: text });
    proposal.catch(report); // Offline, the call times out.
    try {
      await proposal.settled; // The edit may still arrive after that.
      setProblem('');
      return true;
    } catch (error) {
      report(error as RaftError);
      return false;
    }
  }
  return { title, save, problem };
}

export function LiveTitle() {
  const { title, save, problem } = useTitle();
  return (
    <>
      <input aria-label="Title" value={title} onChange={(event) => save(event.target.value)} />
      {problem && <p role="alert">{problem}</p>}
    </>
  );
}

export function DraftTitle() {
  const { title, save, problem } = useTitle();
  // The draft hides remote changes until it is saved. After a failure, the next blur retries.
  const [draft, setDraft] = useState<string | null>(null);
  async function saveDraft() {
    if (draft !== null && (await save(draft))) setDraft((latest) => (latest === draft ? null : latest));
  }
  return (
    <>
      <input aria-label="Title" value={draft ?? title}
        onChange={(event) => setDraft(event.target.value)} onBlur={saveDraft} />
      {problem && <p role="alert">{problem}</p>}
    </>
  );
}
`;
