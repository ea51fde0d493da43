/** How the page opens its group: the browsers that share one state. */
import { explainFailure, openFromUrl, showSyncStatus } from 'flotilla';
import { machine } from './rules.ts';

/** The addresses of the Worker. Vite serves them on your computer. */
export const network = {
  signaling: '/signaling',
  iceServers: () => fetch('/ice-servers').then((response) => response.json()),
};

/** Opens the group in the page's address, or a new one. The outbox keeps changes on disk until they are saved. */
export const open = (progress: object) => openFromUrl({ machine, outbox: true, ...network, ...progress });
export type AppGroup = Awaited<ReturnType<typeof open>>;

/** An outdated tab reloads itself once the site has another build, but never over a half-typed form. */
export const syncOptions = { checkForUpdate: '/' };

/** Tells the user that the view has failed, and waits for the next deployment. */
export function showFailure(error: unknown) {
  console.error(error);
  const element = document.querySelector('#failure')!;
  if (!element.hasChildNodes()) showSyncStatus(explainFailure(error, syncOptions), element);
}
