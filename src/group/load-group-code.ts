/** The loader of `on-demand-code.ts`, which the platform supplies. */
import type { OnDemand } from '../on-demand.ts';
import type * as GroupCode from './on-demand-code.ts';

export type LoadGroupCode = OnDemand<typeof GroupCode>;
