/** Bugs that need deployments of edits, forks and rollbacks. */
import type { ServerMutant } from './server-mutant.ts';

const instance = 'src/machine/releases/release-instance.ts';
const machine = 'src/machine/releases/release-machine.ts';

const mutants: readonly Omit<ServerMutant, 'focus'>[] = [
  {
    name: 'no-fingerprints',
    bug: 'the application identifies its code only by version numbers',
    breaks: ['versions', 'durability'],
    edits: [{ file: 'test/server-simulation/releases/project.ts', right: '!isAdopted && {', wrong: 'false && {' }],
  },
  {
    name: 'missing-release-ignored',
    bug: 'code that lacks the release of an entry does not halt',
    breaks: ['versions', 'durability'],
    edits: [{ file: instance, right: 'head.ancestry.has(claim.fingerprint)', wrong: 'true' }],
  },
  {
    name: 'snapshot-release-ignored',
    bug: 'a snapshot is restored into the release that has its number',
    breaks: ['versions', 'durability'],
    edits: [{ file: machine, right: 'this.head.ancestry.get(fingerprint);', wrong: 'this.resolve(version);' }],
  },
  {
    name: 'upgrade-by-number',
    bug: 'an upgrade starts the first release with its number, instead of the named one',
    breaks: ['versions', 'durability', 'liveness'],
    edits: [{ file: instance, right: 'named?.numbered(version)', wrong: 'this.line.resolve(version)' }],
  },
  {
    name: 'proposals-by-number',
    bug: 'a merge converts its commands for the first branch with the number, instead of the running one',
    breaks: ['versions'],
    edits: [{ file: machine, right: 'this.#known.find((release) => release.provides(version)) ?? ', wrong: '' }],
  },
  {
    name: 'unmarked-sessions',
    bug: "a session does not name its page's release",
    breaks: ['liveness'],
    edits: [
      {
        file: 'src/member/commands/proposals.ts',
        right: 'markSession(newSession(opened), this.fingerprint)',
        wrong: 'newSession(opened)',
      },
    ],
  },
  {
    name: 'command-reverted-unchecked',
    bug: 'a command is sent to an earlier release although it means something else there',
    breaks: ['versions'],
    edits: [{ file: 'src/machine/releases/release.ts', right: 'difference !== null', wrong: 'false' }],
  },
  {
    name: 'halted-member-snapshots',
    bug: 'a halted member takes snapshots of its stale state',
    breaks: ['versions', 'durability'],
    edits: [{ file: 'src/member/driver.ts', right: 'snapshots.stop();', wrong: '' }],
  },
  {
    name: 'halted-tab-keeps-lock',
    bug: 'a halted primary tab blocks a tab that has the release',
    breaks: ['liveness'],
    edits: [{ file: 'src/features/tabs/store-order.ts', right: 'hasHalted ? 0 : version', wrong: 'version' }],
  },
  {
    name: 'halted-voter-never-leads',
    bug: 'a halted voter neither campaigns nor takes the vote of a departing leader',
    breaks: ['liveness'],
    edits: [
      {
        file: 'src/member/driver.ts',
        right: 'raft.becomeCaretaker();',
        wrong: 'raft.becomeCaretaker(); raft.standAside();',
      },
    ],
  },
  {
    name: 'halted-relay-drops',
    bug: 'a halted member drops the commands that it should relay',
    breaks: ['liveness'],
    edits: [{ file: 'src/member/peer-services.ts', right: ' || raft.mayPassOn(message.from)', wrong: '' }],
  },
  {
    name: 'halted-member-serves-all',
    bug: 'a halted member sends its log to browsers outside its configuration',
    breaks: ['rights'],
    edits: [{ file: 'src/host/stale-permissions.ts', right: '!dataKinds.has(message.kind)', wrong: 'true' }],
  },
  {
    name: 'halt-hidden',
    bug: 'a tab does not report the halt of a replica that is not visible yet',
    breaks: ['no-silent-failure'],
    edits: [{ file: 'src/host/replica-switch.ts', right: 'applier.halt(haltReason);', wrong: '' }],
  },
  {
    name: 'halt-not-announced',
    bug: 'followers take a halted leader for a working one',
    breaks: ['no-silent-failure'],
    edits: [{ file: 'src/member/peer-services.ts', right: 'this.haltNotices.send();', wrong: '' }],
  },
];

export const releaseMutants: readonly ServerMutant[] = mutants.map((mutant) => ({ ...mutant, focus: 'releases' }));
