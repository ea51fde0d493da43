/** The entry of the demo. */
import { StrictMode } from 'react';
import { createTranslatableRoot } from '../shared/translatable-root.ts';
import { App } from './app.tsx';
import './live.css';

// A page in the back-forward cache has left its group. When it is shown again, open the group from storage.
addEventListener('pageshow', (event) => {
  if (event.persisted) location.reload();
});

const root = document.querySelector('#root');
if (root === null) throw new Error('the page has no root');
createTranslatableRoot(root).render(
  <StrictMode>
    <App />
  </StrictMode>,
);
