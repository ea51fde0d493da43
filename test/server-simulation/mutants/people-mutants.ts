/** Bugs that need people who stay away, or who sign out. */
import type { ServerMutant } from './server-mutant.ts';

export const peopleMutants: readonly ServerMutant[] = [
  {
    name: 'demotion-on-stale-evidence',
    bug: 'the autopilot demotes a reloading voter without a fresh response from those who remain',
    breaks: ['liveness'],
    focus: 'people',
    edits: [
      {
        file: 'src/member/membership/majority-check.ts',
        right: 'raft.acknowledgedRound(voter) >= round',
        wrong: 'true',
      },
    ],
  },
  {
    name: 'deleted-store-counts',
    bug: '`signOut` counts the store of a member that has signed out as a copy and as a voter',
    breaks: ['durability'],
    focus: 'people',
    edits: [
      { file: 'src/host/sign-out-notices.ts', right: '!supersedes(notice, this.#others.get(member))', wrong: 'true' },
      { file: 'src/host/stored-loss.ts', right: 'isPresent(id as NodeId, sighting)', wrong: 'true' },
    ],
  },
];
