/** One link for each role. A browser knows only the links that it has created or joined with. */
import { useConnection, useUsers } from 'flotilla/react';
import { useState } from 'react';
import { roleNames, useGroup } from './group.ts';
import { LinkField } from './LinkField.tsx';
import { useAction } from './use-action.tsx';

export function Share() {
  const group = useGroup();
  const { me } = useUsers();
  const [role, setRole] = useState(me?.role === 'reader' ? 'reader' : 'editor');
  const invite = useConnection(() => group.invites.linkFor(role));
  const isHosted = useConnection(({ server }) => server?.isHosted);
  const { run, isBusy, failure } = useAction();

  function content() {
    if (invite) return <LinkField label="Share link" invite={invite} />;
    if (me?.role !== 'owner') return <p>Ask an owner for this link.</p>;
    return (
      <button className="primary" disabled={isBusy} onClick={() => run(() => group.invites.create({ role }))}>
        Create a link
      </button>
    );
  }

  return (
    <section className="card">
      <label>
        Anybody with the link
        <select value={role} onChange={({ target }) => setRole(target.value)}>
          <option value="editor">{roleNames.editor}</option>
          <option value="reader">{roleNames.reader}</option>
        </select>
      </label>
      {content()}
      {failure}
      {invite && !isHosted && <p>Keep this page open until the others have joined.</p>}
      {invite && location.hostname === 'localhost' && <p>Until you deploy, it works only on this computer.</p>}
    </section>
  );
}
