/** Bugs in the routing of pages, whose code the simulation shares with Node and the edge. */
import type { ServerMutant } from './server-mutant.ts';

export const routingMutants: readonly ServerMutant[] = [
  {
    name: 'sign-in-not-delivered',
    bug: 'the router answers a sign-in as if the page had no account',
    breaks: ['liveness', 'one-name'],
    focus: 'shared browser',
    edits: [{ file: 'src/server/namespaces/page-router.ts', right: '!authorized.visitor.account', wrong: 'true' }],
  },
  {
    name: 'socket-routed-to-root',
    bug: 'every page is connected to the empty namespace',
    breaks: ['liveness'],
    focus: 'idle names',
    edits: [
      { file: 'src/server/cluster/socket-router.ts', right: '<Value | null>(name,', wrong: "<Value | null>(''," },
    ],
  },
];
