/** The entry of the lab. */
import { StrictMode } from 'react';
import { addressToResume } from '../lessons/bookmark.ts';
import { finishedLessons } from './finished.ts';
import { Lab } from './lab.tsx';
import { isSandboxed } from './start-worker.ts';
import { keepOffline } from '../shared/keep-offline.ts';
import { createTranslatableRoot } from '../shared/translatable-root.ts';
import '../shared/frame.css';

const isEmbedded = document.documentElement.className === 'embedded';
const isKiosk = new URLSearchParams(location.search).has('wall');

// Once loaded, the lab works without a network. `npm start` and the development server have other files each time.
if (import.meta.env.MODE === 'production' && !isSandboxed && 'serviceWorker' in navigator) void keepOffline();

// A link that is pasted into the open page changes only its fragment. The lab's own changes raise no such event.
addEventListener('hashchange', ({ newURL }) => {
  // A lesson may have written its step there since.
  history.replaceState(null, '', newURL);
  location.reload();
});

// "Learn" in the header and "Lessons" on the landing page continue the course.
if (location.hash === '#learn') history.replaceState(null, '', addressToResume(finishedLessons.read()));

const root = document.querySelector('#root');
if (root === null) throw new Error('the page has no root');
createTranslatableRoot(root).render(
  <StrictMode>
    <main>
      <h1>Raft visualizer: watch a cluster and inject faults</h1>
      <Lab isEmbedded={isEmbedded} isKiosk={isKiosk} />
    </main>
  </StrictMode>,
);
