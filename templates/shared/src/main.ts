/** Opens the group while the framework and the view download. Import those in `render.ts`, and never here. */
import { cancelEarlyCall, openEarly } from './open.ts';
import './style.css';

openEarly();

import('./render.ts').catch((error: unknown) => {
  console.error(error);
  cancelEarlyCall();
  document.querySelector('#root')!.replaceChildren(document.querySelector<HTMLTemplateElement>('#not-loaded')!.content);
});
