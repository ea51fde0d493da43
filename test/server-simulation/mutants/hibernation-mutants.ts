/** Bugs in hibernation. */
import type { ServerMutant } from './server-mutant.ts';

export const hibernationMutants: readonly ServerMutant[] = [
  {
    name: 'page-left-hibernating',
    bug: 'a server that wakes up connects only one of its pages again',
    breaks: ['liveness'],
    focus: 'hibernation',
    edits: [
      {
        file: 'src/server/namespaces/hibernation/hibernation.ts',
        right: 'sockets.suspended()) sockets.resume(',
        wrong: 'sockets.suspended().slice(0, 1)) sockets.resume(',
      },
    ],
  },
  {
    name: 'read-does-not-wake',
    bug: 'a page wakes its server for a command, but not for a read',
    breaks: ['liveness'],
    focus: 'hibernation',
    edits: [
      {
        file: 'src/host/local-group.ts',
        right: 'feature.onDemandForLeader?.()',
        wrong: 'feature',
      },
      { file: 'src/features/server-client/group-hibernation.ts', right: 'group.control.calls.size + ', wrong: '' },
    ],
  },
];
