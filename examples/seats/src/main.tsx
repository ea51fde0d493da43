import './capture.ts'; // first, before the router reads the address
import { captureInvite, explainFailure, showSyncStatus } from 'flotilla';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { BrowserRouter, Link, Navigate, Route, Routes } from 'react-router';
import { Devices } from './Devices.tsx';
import { EventPage } from './EventPage.tsx';
import { pathOf, syncOptions } from './group.ts';
import icon from './icon.svg';
import { Members } from './Members.tsx';
import { MyEvents } from './MyEvents.tsx';
import { Seats } from './Seats.tsx';
import { Share } from './Share.tsx';
import './style.css';

/** Tells the user that the view has failed, and waits for the next deployment. */
function showFailure(error: unknown) {
  console.error(error);
  const element = document.querySelector('#failure')!;
  if (!element.hasChildNodes()) showSyncStatus(explainFailure(error, syncOptions), element);
  import.meta.hot?.on('vite:afterUpdate', () => location.reload()); // in development, the next edit may fix it
}

/** A personal link is kept for years, and leads to the page on which it was made. That route may be gone by then. */
function UnknownPage() {
  const invite = captureInvite();
  return <Navigate to={invite ? pathOf(invite.group) : '/'} replace />;
}

// A double click counts once. Its second half would cancel the new booking, or press whatever has appeared there.
addEventListener(
  'click',
  (event) => {
    if (event.detail < 2 || !(event.target as Element).closest('button')) return;
    event.preventDefault();
    event.stopPropagation();
  },
  { capture: true },
);

createRoot(document.querySelector('#root')!, { onUncaughtError: showFailure }).render(
  <StrictMode>
    <BrowserRouter basename={import.meta.env.BASE_URL}>
      <header>
        <img src={icon} alt="" width="36" height="36" />
        <Link to="/">My events</Link>
      </header>
      <Routes>
        <Route path="/" element={<MyEvents />} />
        <Route path="/events/:id" element={<EventPage />}>
          <Route index element={<Seats />} />
          <Route path="members" element={<Members />} />
          <Route path="share" element={<Share />} />
          <Route path="devices" element={<Devices />} />
          <Route path="*" element={<Navigate to=".." replace />} />
        </Route>
        <Route path="*" element={<UnknownPage />} />
      </Routes>
    </BrowserRouter>
  </StrictMode>,
);
