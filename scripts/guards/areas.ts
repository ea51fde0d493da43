/** The source files that `npm run guards` mutates, and the tests that it runs against them. */

export interface Area {
  readonly sources: readonly string[];
  /** Vitest filters. Only code that runs in the test's own process is mutated. */
  readonly tests: readonly string[];
}

const within = (folder: string, ...names: readonly string[]): string[] => names.map((name) => `${folder}/${name}`);

const personal = 'src/features/access-control/personal';
const erasure = 'src/features/access-control/erasure';

const storeTests = within('test/server/stores', 'leases/', 'postgres/fencing');
const cloneTests = within(
  'test/features',
  'recovery/copies.long.test',
  'recovery/second-copy',
  'access-control/cloned-',
);

export const areas: Readonly<Record<string, Area>> = {
  fencing: {
    sources: ['src/server/stores/leases/fenced-level.ts'],
    tests: storeTests,
  },
  leases: {
    sources: within('src/server/stores/leases', 'heartbeat.ts', 'idle-pause.ts', 'leased-store.ts', 'retries.ts'),
    tests: storeTests,
  },
  admission: {
    sources: within(
      'src/features/access-control',
      'admission-gate.ts',
      'admission-recheck.ts',
      'admission-requests.ts',
      'admission-token.ts',
      'join-decisions.ts',
    ),
    tests: within('test/features/access-control', 'admission-', 'missed-upgrade', 'original-links'),
  },
  invites: {
    sources: within(
      'src/features/access-control',
      'table/invite-operations.ts',
      'invite-deadlines.ts',
      'invite-expiry.ts',
    ),
    tests: within('test/features/access-control', 'invite-', 'table.test'),
  },
  feeds: {
    sources: within(
      'src/server/hosting',
      'groups/feed-log.ts',
      'catalog/feed-position.ts',
      'feeds/feed-reads.ts',
      'groups/feed-retention.ts',
    ),
    tests: within('test/server', 'hosting/feeds/', 'hosting/groups/feed-', 'backend/feed/change-feed.test'),
  },
  hibernation: {
    sources: [
      ...within('src/server/namespaces/hibernation', 'hibernation.ts', 'idle-watch.ts', 'settled-groups.ts'),
      ...within('src/features/server-client', 'connection-hibernation.ts', 'group-hibernation.ts'),
    ],
    tests: ['test/server/namespaces/hibernation/', 'test/features/server-client/hibernation'],
  },
  copies: {
    sources: ['src/member/commands/durable-copies.ts'],
    tests: within('test', 'member/commands/durable-copies', 'group/minimum-durability', 'features/tabs/tab-durability'),
  },
  checkpoints: {
    sources: [
      ...within('src/features/persistent-machine', 'checkpoint-format.ts', 'checkpointed-store.ts', 'resume-point.ts'),
      'src/server/hosting/catalog/checkpoint.ts',
    ],
    tests: [
      'test/features/persistent-machine/',
      ...within('test/server/hosting', 'catalog/checkpoint', 'backup/backups.long.test'),
    ],
  },
  'wake-times': {
    sources: [
      ...within('src/server/namespaces/due', 'due-replica.ts', 'due-watch.ts', 'namespace-waker.ts', 'wake-time.ts'),
      'src/server/edge/object-alarm.ts',
    ],
    tests: within('test/server', 'namespaces/due/', 'edge/object-alarm'),
  },
  'sign-out': {
    sources: [
      ...within('src/host', 'signing-out.ts', 'stored-copy.ts', 'stored-loss.ts', 'group-identity.ts', 'farewell.ts'),
      ...within('src/browser', 'sign-out.ts', 'sign-out-listener.ts', 'earlier-releases.ts', 'closed-groups.ts'),
    ],
    tests: within(
      'test',
      'host/stored-loss',
      'host/signing-out',
      'host/resigning',
      'host/renewed-keys',
      'host/sign-out-notices',
      'host/deleted-stores',
      'calls/sign-out',
      'browser/sign-out-stories',
      'calls/forget-user',
    ),
  },
  'personal-links': {
    sources: [
      ...within(personal, 'group-personal-links.ts', 'link-commits.ts', 'link-devices.ts', 'link-holders.ts'),
      ...within('src/sync/people', 'link-saving.ts', 'link-standing.ts', 'other-browsers.ts', 'unused-link.ts'),
    ],
    tests: [
      ...within('test/features/access-control', 'link-creation', 'link-devices', 'link-scope'),
      ...within('test/sync', 'link-readiness', 'link-replacement', 'link-standing', 'other-browsers'),
      ...within('test/sync', 'people.long', 'switch-work'),
    ],
  },
  'link-visits': {
    sources: [
      ...within(personal, 'ended-link.ts', 'link-questions.ts', 'visit.ts', 'visit-recovery.ts'),
      ...within(personal, 'visiting-browser.ts', 'visitor.ts'),
    ],
    tests: [
      ...within('test/features/access-control', 'link-questions', 'link-recovery', 'link-visit'),
      ...within('test/sync', 'link-replacement', 'people.long'),
    ],
  },
  'held-links': {
    sources: within('src/browser', 'held-link.ts', 'pending-invites.ts', 'url-invite.ts'),
    tests: within('test/calls', 'pending-invites', 'held-links'),
  },
  switching: {
    sources: [
      ...within('src/features/access-control', 'personal/user-switch.ts', 'member/browser-users.ts'),
      ...within('src/sync', 'user-change.ts', 'user-watch.ts', 'people/user-lock.ts'),
    ],
    tests: [
      'test/features/access-control/link-devices',
      ...within('test/sync', 'user-change', 'user-lock', 'user-switch', 'user-watch'),
      ...within('test/sync', 'switch-', 'changed-user', 'people.long'),
    ],
  },
  drafts: {
    sources: [
      ...within('src/sync/drafts', 'draft-locks.ts', 'draft-store.ts', 'drafts.ts', 'form-drafts.ts', 'held-drafts.ts'),
      ...within('src/browser', 'kept-text.ts', 'stored-drafts.ts'),
    ],
    tests: ['test/browser/kept-text', ...within('test/sync', 'draft', 'form-drafts', 'closed-forms', 'user-change')],
  },
  'kept-changes': {
    sources: within('src/sync', 'change-sender.ts', 'changes.ts', 'kept-list.ts', 'kept-rows.ts'),
    tests: [
      ...within('test/sync', 'kept-races', 'change-sender', 'changes.long'),
      ...within('test/sync', 'many-changes', 'waiting-changes', 'form-drafts'),
    ],
  },
  'erased-copies': {
    sources: [
      ...within(erasure, 'erased-copies.ts', 'erased-data.ts', 'erasure-watch.ts', 'seen-erasures.ts'),
      ...within('src', 'host/erasures.ts', 'storage/erasure-mark.ts'),
    ],
    tests: [
      ...within('test/features/access-control', 'erased-', 'erasure-watch', 'seen-erasures'),
      'test/sync/erased-changes',
    ],
  },
  'forget-user': {
    sources: [
      ...within('src/browser', 'forget-user.ts', 'owner-losses.ts'),
      ...within('src', 'storage/indexeddb/delete-database.ts', 'features/access-control/personal/stored-ownership.ts'),
    ],
    tests: within('test', 'calls/forget-user', 'browser/owner-losses'),
  },
  resignations: {
    sources: within(
      'src',
      'member/membership/resignations.ts',
      'host/sign-out-notices.ts',
      'identity/sign-out-notice.ts',
    ),
    tests: [
      ...within('test', 'host/sign-out-notice', 'identity/sign-out-notice'),
      ...within('test', 'host/resigning', 'host/deleted-stores'),
    ],
  },
  'voter-policy': {
    sources: within('src/member/membership', 'voter-policy.ts', 'seats.ts', 'member-facts.ts'),
    tests: within('test', 'member/membership/voter-'),
  },
  autopilot: {
    sources: within('src/member/membership', 'autopilot.ts', 'majority-check.ts', 'member-sampler.ts'),
    tests: within('test', 'member/membership/', 'host/resigning'),
  },
  'leadership-transfer': {
    sources: ['src/core/leadership-transfer.ts'],
    tests: [
      ...within('test/core', 'leadership-transfer', 'pairs.test', 'joining-and-leaving'),
      'test/member/membership/hidden-phones',
    ],
  },
  'room-names': {
    sources: [
      ...within('src/features/rooms', 'group-rooms.ts', 'resolve-room.ts', 'room-list.ts', 'room-naming.ts'),
      'src/features/access-control/room-invites.ts',
    ],
    tests: within('test/features', 'rooms/room-naming', 'rooms/group-rooms', 'access-control/ways-to-join'),
  },
  watermarks: {
    sources: [
      ...within('src/features', 'recovery/clone-detection.ts', 'server-client/server-watermark.ts'),
      'src/host/last-seen.ts',
    ],
    tests: [
      ...cloneTests,
      ...within('test/features', 'recovery/clone-detection', 'server-client/server-watermark'),
      ...within('test', 'host/last-seen', 'host/watermarks'),
    ],
  },
  incarnations: {
    sources: ['src/identity/cloned-store.ts', 'src/host/stored-member.ts'],
    tests: [...cloneTests, 'test/host/restored', 'test/host/stored-member'],
  },
  'group-time': {
    sources: [
      ...within('src/member/time', 'group-clock.ts', 'leader-time.ts', 'time-estimate.ts', 'time-exchange.ts'),
      ...within('src', 'host/open-time.ts', 'storage/group-times.ts', 'browser/unload-times.ts'),
    ],
    tests: [
      ...within('test/member/time', 'group-clock', 'leader-time', 'time-'),
      'test/host/open-time',
      'test/browser/unload-times',
    ],
  },
  erasure: {
    sources: [
      'src/features/access-control/table/erase-operations.ts',
      'src/member/snapshots/history-erasure.ts',
      ...within('src/server', 'backend/erasure.ts', 'namespaces/erase-call.ts'),
    ],
    tests: [
      'test/features/access-control/erase-operations.test.ts',
      'test/member/snapshots/history-erasure.test.ts',
      'test/server/backend/erasure.long.test.ts',
      'test/server/backend/erasure.test.ts',
    ],
  },
  indexeddb: {
    sources: within('src/storage/indexeddb', 'indexeddb.ts', 'indexeddb-connection.ts', 'indexeddb-records.ts'),
    tests: within('test/storage', 'indexeddb/', 'databases.test', 'stores.long.test', 'group-record', 'format-version'),
  },
  'tab-failover': {
    sources: within('src/features/tabs', 'tab-failover.ts', 'orphaned-outboxes.ts'),
    tests: [
      ...within('test/features/tabs', 'browser-', 'outdated-', 'secondary-', 'stale-', 'tab-'),
      'test/host/replica-switch',
    ],
  },
  traffic: {
    sources: [...within('src/member', 'report-pace.ts', 'rest-timer.ts'), 'src/transport/mesh/link-limit.ts'],
    tests: within('test', 'member/report-pace', 'member/rest.long.test', 'transport/mesh/link-limit'),
  },
  webrtc: {
    sources: within(
      'src/transport/webrtc',
      'candidate-path.ts',
      'data-channels.ts',
      'native-connection.ts',
      'simple-peer-connection.ts',
    ),
    tests: ['test/transport/webrtc/'],
  },
  adoption: {
    sources: [
      ...within('src/features/server-client', 'server-hosting.ts', 'server-registration.ts', 'hosting-refusal.ts'),
      'src/server/hosting/procedures/group-registration.ts',
    ],
    tests: [
      ...within('test/features/server-client', 'server-hosting', 'server-registration', 'server-status'),
      'test/server/hosting/procedures/group-registration',
    ],
  },
  'daily-shares': {
    sources: [
      ...within('src/server/edge', 'signaling/daily-budget.ts', 'signaling/low-share-notices.ts'),
      ...within('src', 'server/edge/hosting/hosting-budget.ts', 'transport/signaling/low-share.ts'),
    ],
    tests: within('test/server/edge', 'low-share', 'signaling-worker.test', 'hosting-budget'),
  },
  'join-attempts': {
    sources: within('src/browser', 'join-attempts.ts', 'sign-in-watch.ts'),
    tests: ['test/browser/join-attempts'],
  },
  releases: {
    sources: [
      ...within('src/machine/releases', 'fingerprint.ts', 'release-instance.ts', 'release-machine.ts', 'release.ts'),
      'src/machine/releases/claims.ts',
      ...within('src/machine/apply', 'entry-phases.ts', 'running-version.ts'),
    ],
    tests: [
      ...within('test/machine/releases', 'log.test', 'leader.test', 'fingerprint.test'),
      ...within(
        'test/machine',
        'machine.test',
        'sessions',
        'access-control',
        'schedule',
        'versions',
        'missing-versions',
      ),
    ],
  },
  splits: {
    sources: within('src/features/recovery', 'split-watch.ts', 'survivor.ts', 'list-copies.ts'),
    tests: within('test/features/recovery', 'split-watch', 'list-copies', 'split.long'),
  },
  yielding: {
    sources: within('src/features/recovery', 'yielding.ts', 'side-choice.ts'),
    tests: [
      ...within('test/features/recovery', 'yield-steps', 'yielding'),
      ...within('test/features/access-control', 'giving-up', 'refused-recovery'),
    ],
  },
  newcomers: {
    sources: [
      ...within('src/member/snapshots', 'newcomers.ts', 'state-sources.ts'),
      'src/machine/snapshot/withheld-outcomes.ts',
    ],
    tests: within('test/member/snapshots', 'newcomers', 'state-sources', 'withheld-outcomes'),
  },
  seal: {
    sources: within('src/member/commands', 'seal-requests.ts', 'command-appender.ts'),
    tests: within('test', 'member/commands/seal-requests', 'host/seals'),
  },
  'hosting-limits': {
    sources: within('src/server/hosting/groups', 'memory-budget.ts', 'session-exemption.ts', 'size-limit.ts'),
    tests: within('test/server/hosting/groups', 'memory-budget', 'session-exemption', 'size-limit'),
  },
  'site-restore': {
    sources: [
      ...within('src/server/hosting/procedures', 'site-restore.ts', 'key-change.ts'),
      'src/server/edge/hosting/backup-routes.ts',
    ],
    tests: within('test/server', 'hosting/procedures/key-change', 'edge/backup-routes'),
  },
  'action-chaos': {
    sources: within('toolkit/testing', 'busy-agreement.ts', 'machine-chaos/actors.ts', 'machine-chaos/shrink.ts'),
    tests: within('test/toolkit/testing', 'action-chaos', 'invariant.test', 'busy-agreement', 'actors'),
  },
  predictions: {
    sources: ['src/member/commands/optimistic-state.ts'],
    tests: within('test', 'member/commands/optimistic-state', 'group/predictions', 'group/optimistic'),
  },
  'snapshot-sender': {
    sources: ['src/core/snapshot-sender.ts'],
    tests: within('test', 'core/snapshot', 'host/newcomers-skip-log'),
  },
  'log-source': {
    sources: ['src/features/recovery/log-source.ts'],
    tests: within('test', 'features/recovery/log-source', 'server/hosting/recovery/log-collection'),
  },
  'backup-commands': {
    sources: [
      ...within('src/cli/backup', 'back-up-site.ts', 'generations.ts', 'group-backup.ts', 'inventory.ts'),
      ...within('src/cli/backup', 'restore-site.ts', 'roll-back-group.ts', 'site-folder.ts'),
    ],
    tests: ['test/cli/backup-'],
  },
  'release-command': {
    sources: [
      ...within('toolkit/bin/release', 'changed-types.ts', 'draft.ts', 'examination.ts'),
      ...within('toolkit/bin/release', 'releaser.ts', 'run-command.ts'),
    ],
    tests: ['test/cli/release/decisions'],
  },
  'migration-gaps': {
    sources: within('toolkit/bin/release', 'code-changes.ts', 'migration-gaps.ts'),
    tests: ['test/cli/release/migration-gaps'],
  },
  'release-check': {
    sources: [
      ...within('src/vite/releases', 'check.ts', 'history.ts'),
      ...within('toolkit/bin/release', 'folder-writes.ts', 'run-check.ts'),
    ],
    tests: within('test', 'vite/releases/check.long.test', 'cli/release/folder-writes', 'cli/release/run-check'),
  },
};
