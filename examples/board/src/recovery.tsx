/** Continuing without browsers that may never return, and joining the others if two users have each done that. */
import { useState } from 'react';
import { Dialog } from './dialogs.tsx';
import { sentenceOf, useGroup } from './group.ts';

/** Both steps stop the group, which continues when it is opened again. */
type Props = { reopen: () => void };

export function ContinueWithout({ names, reopen }: Props & { names: (string | null)[] }) {
  const group = useGroup();
  const [error, setError] = useState<unknown>();
  const who = names.length === 1 && names[0] ? names[0] : 'them';
  const recover = () => group.recover({ acceptDataLoss: true }).then(reopen, setError);
  return (
    <Dialog label={`Continue without ${who}`}>
      <p>
        The missing browsers may have saved changes that this one has not seen. If you continue,{' '}
        <b>the board loses those changes</b>. Your own changes are kept.
      </p>
      <ul>
        <li>If the missing browsers return, their users are offered to add their changes again.</li>
        <li>If they never return, their changes are gone, and cards that they removed are back.</li>
        <li>
          If somebody else also continues before you meet, there are two separate boards. One of you is then asked to
          join the other, and can add their changes there.
        </li>
      </ul>
      <p>If they can open the board once more, wait for that: nothing is lost then.</p>
      {error !== undefined && <p role="alert">{sentenceOf(error)}</p>}
      <button className="danger" onClick={recover}>
        Continue, and accept the loss
      </button>
    </Dialog>
  );
}

export function JoinSharedBoard({ reopen }: Props) {
  const group = useGroup();
  const [error, setError] = useState<unknown>();
  const join = () => group.yieldToSurvivor().then(reopen, setError);
  return (
    <Dialog label="Join the shared board" className="primary">
      <p>Two people have each continued without the other, so there are two versions of this board.</p>
      <p>
        If you join, this browser switches to the shared version as soon as somebody who has it is online. Nothing is
        deleted: you then see what that version lacks, and can add it with one click.
      </p>
      {error !== undefined && <p role="alert">{sentenceOf(error)}</p>}
      <button className="primary" onClick={join}>
        Join
      </button>
    </Dialog>
  );
}
