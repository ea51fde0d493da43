/** Faults that the server once had, as changes to its source. The simulation must find each of them. */
import { accountMutants } from './account-mutants.ts';
import { clusterMutants } from '../cluster/mutants.ts';
import { dueMutants } from './due-mutants.ts';
import { hibernationMutants } from './hibernation-mutants.ts';
import { lossMutants } from './loss-mutants.ts';
import { peopleMutants } from './people-mutants.ts';
import { personalLinkMutants } from './personal-link-mutants.ts';
import { receiptMutants } from './receipt-mutants.ts';
import { releaseMutants } from './release-mutants.ts';
import { routingMutants } from './routing-mutants.ts';
import { sealMutants } from './seal-mutants.ts';
import type { ServerMutant } from './server-mutant.ts';

export const serverMutants: readonly ServerMutant[] = [
  {
    name: 'read-only-link-writes',
    bug: '`readOnlyInvite` falls back to a link that grants more than reading',
    breaks: ['rights'],
    focus: 'clocks',
    edits: [
      {
        file: 'src/features/access-control/invite-links.ts',
        right: "return this.linkFor('reader') ?? ",
        wrong: "return this.linkFor('reader') ?? this.#joinedAs('editor') ?? ",
      },
    ],
  },
  {
    name: 'commands-cross-upgrade',
    bug: 'a command without a conversion reaches the reducer of another version',
    breaks: ['versions'],
    focus: 'builds',
    edits: [
      {
        file: 'src/machine/define/command-conversion.ts',
        right: 'machine.conversion?.(payload.version, running) ?? null',
        wrong: 'machine.conversion?.(payload.version, running) ?? ((body) => body)',
      },
    ],
  },
  {
    name: 'sync-ignored',
    bug: 'the server acknowledges writes that it has not synced',
    breaks: ['durability', 'rights', 'liveness'],
    focus: 'shutdown',
    edits: [
      {
        file: 'src/storage/key-value/leveldb-connection.ts',
        right: 'level.batch(operations, { sync })',
        wrong: 'level.batch(operations, { sync: false })',
      },
    ],
  },
  {
    name: 'backup-not-synced',
    bug: 'a backup replaces an older one before it is on disk',
    breaks: ['durability', 'liveness'],
    focus: 'lost disk',
    edits: [{ file: 'src/server/hosting/catalog/server-files.ts', right: 'await files.sync(partial);', wrong: '' }],
  },
  {
    name: 'forget-ignores-age',
    bug: '`--forget-after` deletes every unloaded group',
    breaks: ['durability', 'liveness', 'one-name'],
    focus: 'expiry',
    edits: [
      {
        file: 'src/server/hosting/procedures/group-expiry.ts',
        right: 'entry.usedAt >= afterMs',
        wrong: 'entry.usedAt >= 0',
      },
    ],
  },
  {
    name: 'vote-given-away',
    bug: 'SIGTERM gives the only vote to a page although the server should keep it',
    breaks: ['liveness'],
    focus: 'shutdown',
    edits: [
      {
        file: 'src/server/hosting/groups/hosted-groups.ts',
        right: '!this.#context.deps.settings.keepsVote',
        wrong: 'true',
      },
    ],
  },
  {
    name: 'restore-undoes-removal',
    bug: 'a restore also rolls back roles, removals and invites',
    breaks: ['rights'],
    focus: 'rollback',
    edits: [
      {
        file: 'src/server/hosting/procedures/recovery.ts',
        right: '...(carried !== null && {',
        wrong: '...(false && {',
      },
    ],
  },
  {
    name: 'room-founded-while-loading',
    bug: 'a visitor is told that a room is empty while the server loads its group',
    breaks: ['one-name'],
    focus: 'loading',
    edits: [
      {
        file: 'src/server/hosting/connections/server-topics.ts',
        right: "if (wish !== 'ask') admit();",
        wrong: 'admit();',
      },
      {
        file: 'src/server/hosting/connections/server-topics.ts',
        right: "wish === 'ask' ? admit : null",
        wrong: 'null',
      },
    ],
  },
  {
    name: 'room-founded-after-failure',
    bug: 'a visitor is told that a room is empty when the server cannot open its group',
    breaks: ['one-name'],
    focus: 'loading',
    edits: [
      {
        file: 'src/server/hosting/connections/server-topics.ts',
        right: 'this.leave(visit.peer, topic);',
        wrong: 'if (visit.admit !== null) return this.#admit(topic, visit);\nthis.leave(visit.peer, topic);',
      },
    ],
  },
  {
    name: 'stranded-over-limit',
    bug: 'the server refuses to load a group above `--max-group-mb`, although it has the only vote',
    breaks: ['liveness'],
    focus: 'size',
    edits: [
      {
        file: 'src/server/hosting/groups/group-loader.ts',
        right: 'hosted.leadSoon();',
        wrong: `if (size.usage.stored > settings.maxGroupBytes) {
  group.close();
  return slot.fail({ cause: 'too-large', advice: 'raise --max-group-mb' });
}
hosted.leadSoon();`,
      },
    ],
  },
  {
    name: 'stranded-after-loss',
    bug: 'a group waits forever for the vote of a member whose store the server has lost',
    breaks: ['liveness'],
    focus: 'lost disk',
    edits: [
      {
        file: 'src/server/hosting/groups/group-upkeep.ts',
        right: 'this.#context.inBackground(recoverLost(slot.id));',
        wrong: '',
      },
    ],
  },
  {
    name: 'reader-keeps-only-vote',
    bug: 'members ignore a voter that was made a reader, so it cannot hand over its vote',
    breaks: ['liveness', 'no-silent-failure'],
    focus: 'votes',
    edits: [
      {
        file: 'src/features/access-control/member/role-link-policy.ts',
        right: "if (message.kind === 'Rooms') return false;",
        wrong: 'return false;',
      },
    ],
  },
  {
    name: 'restore-drops-newer-commands',
    bug: 'after a lost disk, the server continues from its backup although a connected browser has more',
    breaks: ['durability'],
    focus: 'lost disk',
    edits: [
      {
        file: 'src/server/hosting/procedures/restore.ts',
        right: 'importGroup(deps, id, content.newest, content)',
        wrong:
          'importGroup(deps, id, content.newest, content).then(() => startGeneration(deps, id, content.newest, true))',
      },
    ],
  },
  {
    name: 'backup-without-host-key',
    bug: 'a restored server is a stranger to its access-controlled groups',
    breaks: ['liveness'],
    focus: 'lost disk',
    edits: [
      { file: 'src/server/hosting/server-core.ts', right: 'await adoptHostKey(database, files, folder);', wrong: '' },
    ],
  },
  {
    name: 'backup-without-rooms',
    bug: 'a restored server does not know the names of its rooms',
    breaks: ['one-name'],
    focus: 'lost disk',
    edits: [
      { file: 'src/server/hosting/backup/backups.ts', right: 'record.rooms ?? before?.rooms ?? []', wrong: '[]' },
    ],
  },
  {
    name: 'reopens-with-old-state',
    bug: 'a member that closes right after a commit does not store the commit index',
    breaks: ['durability'],
    focus: 'shutdown',
    edits: [{ file: 'src/member/storage-writer.ts', right: 'commit <= this.#flushedCommit', wrong: 'true' }],
  },
  {
    name: 'invite-expires-at-birth',
    bug: "an invite's lifetime is compared with the group's time, which a wrong clock has moved ahead",
    breaks: ['liveness'],
    focus: 'clocks',
    edits: [
      {
        file: 'src/features/access-control/group-users.ts',
        right: 'toGroupDate(until, groupDate - clock.wallTime())',
        wrong: 'until',
      },
    ],
  },
  {
    name: 'migrate-fails-silently',
    bug: 'a `migrate` that throws freezes `state`, and reads return it',
    breaks: ['durability'],
    focus: 'builds',
    edits: [
      { file: 'src/machine/define/reducer-machine.ts', right: 'return this.#view.error;', wrong: 'return null;' },
    ],
  },
  {
    name: 'diverged-never-heals',
    bug: 'a server does not fetch a snapshot for a member whose state has diverged',
    breaks: ['liveness'],
    focus: 'builds',
    edits: [
      {
        file: 'src/member/snapshots/snapshots.ts',
        right: 'take: () => this.take(),',
        wrong: 'take: () => init.machine.hasState && this.take(),',
      },
    ],
  },
  {
    name: 'removed-voter-reads-on',
    bug: 'a removed browser keeps its vote for four seconds, and receives the commands of that time',
    breaks: ['rights'],
    focus: 'votes',
    edits: [
      {
        file: 'src/features/access-control/member/command-gate.ts',
        right: 'table.wasRemoved(hostOf(id))',
        wrong: 'false',
      },
      {
        file: 'src/features/access-control/member/role-membership-policy.ts',
        right: 'return steps.some(',
        wrong: 'return steps.length > 0 && Date.now() - (this.dueSince ??= Date.now()) >= 4000 && steps.some(',
      },
    ],
  },
  {
    name: 'outbox-not-restored',
    bug: 'a reopened member does not send the commands in its outbox',
    breaks: ['durability', 'liveness'],
    focus: 'outbox',
    edits: [
      {
        file: 'src/member/commands/outbox.ts',
        right: 'this.restored = { placement, commands };',
        wrong: 'this.restored = { placement: null, commands: [] };',
      },
    ],
  },
  {
    name: 'used-name-discarded',
    bug: 'the release of an idle namespace deletes its database',
    breaks: ['durability', 'liveness', 'one-name'],
    focus: 'idle names',
    edits: [
      {
        file: 'src/server/namespaces/namespace-server.ts',
        right: "isEmpty && !this.#claim.lost.aborted ? 'discard' : 'keep'",
        wrong: "'discard'",
      },
    ],
  },
  {
    name: 'idle-names-not-swept',
    bug: 'the groups of a namespace that nobody opens are neither backed up nor expired',
    breaks: ['durability', 'liveness'],
    focus: 'idle names',
    edits: [
      {
        file: 'src/server/namespaces/namespace-sweep.ts',
        right: "await owners.call(name, 'maintain', null);",
        wrong: '',
      },
    ],
  },
  {
    name: 'deleted-group-registered',
    bug: 'a page registers a deleted group again',
    breaks: ['durability'],
    focus: 'deletion',
    edits: [
      {
        file: 'src/server/hosting/groups/group-deletion.ts',
        right: 'await index.tombstones.add(group, entry.topics);',
        wrong: '',
      },
    ],
  },
  {
    name: 'feed-log-compacted',
    bug: 'the server compacts the log that a change feed has not read yet',
    breaks: ['durability'],
    focus: 'feed',
    edits: [
      { file: 'src/server/hosting/groups/group-loader.ts', right: 'feeds.needsLogBefore(index)', wrong: 'false' },
    ],
  },
  {
    name: 'feed-repeats-command',
    bug: 'a change feed that resumes delivers the command at its cursor again',
    breaks: ['durability'],
    focus: 'feed',
    edits: [
      {
        file: 'src/server/backend/feed/feed-consumer.ts',
        right: 'entry.index > this.#through.index',
        wrong: 'entry.index >= this.#through.index',
      },
    ],
  },
  ...accountMutants,
  ...clusterMutants,
  ...dueMutants,
  ...hibernationMutants,
  ...lossMutants,
  ...peopleMutants,
  ...personalLinkMutants,
  ...receiptMutants,
  ...releaseMutants,
  ...routingMutants,
  ...sealMutants,
];
