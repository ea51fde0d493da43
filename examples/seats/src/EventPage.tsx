/** Opens the event of the route, with any link that the user has followed. Shows its pages and the sync status. */
import { openInApp, RaftError } from 'flotilla';
import { useOpenGroup, useSyncStatus } from 'flotilla/react';
import { useCallback, useEffect, useState } from 'react';
import { NavLink, Outlet, useLocation, useNavigate, useParams } from 'react-router';
import { copyEvent, GroupProvider, options, pathOf, syncOptions, useGroup, useReplicated } from './group.ts';
import { NameForm, useMyName } from './NameForm.tsx';
import { PasteLink } from './PasteLink.tsx';
import { useSignOuts } from './sign-outs.ts';

/** Keeps an element from shrinking. When a notice at its end goes, a scrolled page would otherwise jump. */
function keepHeight(element: HTMLElement) {
  const observer = new ResizeObserver(([{ contentRect }]) => (element.style.minHeight = `${contentRect.height}px`));
  observer.observe(element);
  return () => {
    observer.disconnect();
    element.style.minHeight = '';
  };
}

export function EventPage() {
  if (useSignOuts() === 0) return <OpenEvent />;
  return (
    <main>
      <p role="status">You have signed out.</p>
      <PasteLink />
    </main>
  );
}

function OpenEvent() {
  const { id = '' } = useParams();
  const navigate = useNavigate();
  const opened = useOpenGroup(openInApp, { ...options, id }, id);
  const { state, show } = useSyncStatus(opened, {
    ...syncOptions,
    copy: async (event) => navigate(await copyEvent(event)),
    // The notice of a half-filled form that the user has left quotes `text`. Its button "Edit" calls `open`.
    describeForm({ name, values }) {
      if (name !== 'name' || typeof values.name !== 'string') return undefined;
      return { text: `Change your name to ${values.name}`, open: () => navigate(`${pathOf(id)}/members`) };
    },
  });
  // The pages stay mounted while the group is blocked or reopens, so that their forms keep their input. They end
  // when this browser's copy is deleted, because they hold its names and links.
  const current = opened.status === 'open' && opened.stopped?.code !== 'SIGNED_OUT' ? opened.group : undefined;
  const [group, setGroup] = useState(current);
  if (opened.status === 'open' && current !== group) setGroup(current);
  const { pathname } = useLocation();
  const main = useCallback((element: HTMLElement) => keepHeight(element), [pathname]); // anew for each page
  const code = opened.status === 'failed' && opened.error instanceof RaftError && opened.error.code;
  const needsLink = code === 'INVALID_INVITE' || code === 'NO_SUCH_GROUP';

  return (
    <main className="event" ref={main}>
      {needsLink && <h1>Open your event</h1>}
      <div ref={show} />
      {needsLink && <PasteLink />}
      {group?.id === id && (
        <GroupProvider key={id} group={group}>
          <div className="pages" hidden={state === 'blocked'}>
            <Pages />
          </div>
        </GroupProvider>
      )}
    </main>
  );
}

function Pages() {
  const group = useGroup();
  const title = useReplicated(({ title }) => title, { optimistic: true });
  const name = useMyName();

  // The list of events shows this title without opening the group, and the file of a personal link has it.
  useEffect(() => void group.rename(title).catch(console.warn), [group, title]);

  return (
    <>
      <title>{title}</title>
      <h1>{title}</h1>
      <nav>
        <NavLink to="." end>
          Seats
        </NavLink>
        <NavLink to="members">Members</NavLink>
        <NavLink to="share">Share</NavLink>
        <NavLink to="devices">Devices</NavLink>
      </nav>
      {name === '' && <NameForm />}
      {/* If this browser becomes another user, the pages forget the links that they show. */}
      <Outlet key={group.me?.id} />
    </>
  );
}
