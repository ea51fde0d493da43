/** Renders the page. `main.ts` loads this file, and with it the framework, while the group opens. */
import { createElement, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { App } from './App.tsx';
import { guardDoubleClick } from './double-click.ts';
import { showFailure } from './failure.ts';

addEventListener('click', guardDoubleClick, { capture: true });

const root = createRoot(document.querySelector('#root')!, { onUncaughtError: showFailure });
root.render(createElement(StrictMode, null, createElement(App)));
