import { explainFailure, showSyncStatus } from 'flotilla';
import { syncOptions } from './group.ts';

/** Tells the user that the view has failed, and waits for the next deployment. */
export function showFailure(error: unknown) {
  console.error(error);
  const element = document.querySelector('#failure')!;
  if (!element.hasChildNodes()) showSyncStatus(explainFailure(error, syncOptions), element);
  import.meta.hot?.on('vite:afterUpdate', () => location.reload()); // in development, the next edit may fix it
}
