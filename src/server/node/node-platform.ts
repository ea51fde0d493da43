/** What a server needs from Node. The simulation and the edge runtime provide their own. */
import type { Clock } from '../../clock.ts';
import { systemClock } from '../../system-clock.ts';
import { diskFiles } from './disk-files.ts';
import type { ServerFiles } from '../hosting/catalog/server-files.ts';

export const nodePlatform = (): { readonly clock: Clock; readonly files: ServerFiles } => ({
  clock: systemClock,
  files: diskFiles,
});
