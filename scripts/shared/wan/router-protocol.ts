/** What `network.ts` and its child process `router-process.ts` have in common. */
import type { LinkConditions } from './access-link.ts';
import { type SiteName, siteNames } from './internet.ts';

/** An IPC message to the router. The router answers each one, in order, with the site's `Traffic`. */
export interface RouterRequest {
  readonly site: SiteName;
  readonly address?: string;
  readonly conditions?: Partial<LinkConditions>;
  readonly shouldResetTraffic?: boolean;
}

/** Returns the loopback UDP ports between which a site's packets are tunnelled, inside the router's namespace. */
export function tunnelPorts(site: SiteName): { readonly router: number; readonly device: number } {
  const index = siteNames.indexOf(site);
  return { router: 4000 + index, device: 5000 + index };
}
