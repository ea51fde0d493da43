import { RaftError } from 'flotilla';
import { useState } from 'react';

/** Runs a call that the user waits for, such as a change of role. `failure` renders the reason if it has failed. */
export function useAction() {
  const [isBusy, setBusy] = useState(false);
  const [reason, setReason] = useState('');

  async function run(action: () => Promise<unknown>) {
    setBusy(true);
    setReason('');
    try {
      await action();
    } catch (error) {
      setReason(error instanceof RaftError ? error.userMessage : String(error));
    }
    setBusy(false);
  }

  const failure = reason && (
    <p className="error" role="alert">
      {reason}
    </p>
  );
  return { run, isBusy, failure };
}
