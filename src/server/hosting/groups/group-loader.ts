/** Loads a group into its slot: checks that the server may host it, then opens the server's member. */
import { defaultRaftOptions } from '../../../core/options.ts';
import { RaftError } from '../../../errors.ts';
import { PresenceRelay } from '../../../features/presence/presence-relay.ts';
import type { DecodedInvite } from '../../../identity/invite.ts';
import { statelessMachine } from '../../../machine/define/stateless-machine.ts';
import { defaultMemberOptions } from '../../../member/member-options.ts';
import { defaultSnapshotOptions } from '../../../member/snapshots/snapshot-options.ts';
import { type LogOnlyGroup, withoutHistory } from './leadership.ts';
import { AccountLinks } from '../connections/account-links.ts';
import { backendOwner } from '../catalog/group-index.ts';
import { FeedLog } from './feed-log.ts';
import { FeedRetention } from './feed-retention.ts';
import { type GroupSlot, noEntry, retryMs } from './group-slot.ts';
import { type GroupProblem, HostedGroup } from './hosted-group.ts';
import type { HostingContext } from './hosting-context.ts';
import { messageOf } from '../catalog/server-settings.ts';
import { logMismatches } from './mismatch-log.ts';
import { SizeLimit } from './size-limit.ts';
import { SnapshotIntake } from './snapshot-intake.ts';
import { RecoveryPeers } from '../recovery/recovery-peers.ts';
import { SupersededLogs } from '../recovery/superseded-logs.ts';

/** The secret of a group, and the key of the invite that admits the server. */
export type GroupInvite = Pick<DecodedInvite, 'access' | 'key'>;

/** The longest retry delay after a full disk, which may have free space again soon. */
const quickRetryMs = 5000;

/**
 * The largest shares of `maxGroupBytes` that a page uploads as a checkpoint (K26, K27). A store retains two snapshots,
 * and `SizeLimit` frees the older one by a further upload. A checkpoint of the `usual` size is not worth that, so it
 * may follow any command. A larger one must be paid for by commands. Two of the largest fill the store only to
 * `nearShare`, and a Worker has the memory to receive one for every loaded group at once.
 */
const uploadShares = { usual: 1 / 8, max: 3 / 8 };

/** The largest share of `maxGroupBytes` that compaction retains of the log. */
const tailShare = 1 / 16;

const splitAdvice =
  'some browsers continue after a forced recovery that this server cannot follow, so their commands do not reach it. ' +
  'In those browsers, export what you need, call forgetGroup, and join again';

export class GroupLoader {
  readonly #context: HostingContext;
  readonly #superseded: SupersededLogs;

  constructor(context: HostingContext) {
    this.#context = context;
    this.#superseded = new SupersededLogs(context.deps.settings);
  }

  /**
   * Loads a group and sets the state of its slot. Resolves to null if that fails; the slot then has the problem.
   * @param invite the invite with which the server joins a group that it has not stored
   * @param stopped called when the member of the loaded group stops
   */
  async load(
    slot: GroupSlot,
    invite: GroupInvite | null,
    stopped: (reason: RaftError) => void,
  ): Promise<HostedGroup | null> {
    const { id } = slot;
    const { clock, host, database, index, settings, backups, connections } = this.#context.deps;
    try {
      slot.entry = (await index.entry(id)) ?? noEntry;
      if (index.tombstones.has(id)) {
        // A registration that began before the deletion must not store the group again.
        slot.state = { kind: 'failed', retryAt: clock.now() };
        return null;
      }
      const { access } = invite ?? (await database.group(id)) ?? {};
      const key = invite?.key;
      if (access === undefined) return this.#failWithoutRecord(slot);
      await backups?.evidence.prepareLoad(id, host);
      // A failing backup folder must not stop the group. The next backup pass reports it.
      if (slot.entry.isBackupDue) await backups?.exportGeneration(id).catch(() => undefined);
      slot.entry = (await index.update(id, { usedAt: null }, { isPostponed: true })) ?? slot.entry;
      const feeds = this.#feedsOf(slot);
      const signaling = this.#context.deps.url();
      const checkpoint = await index.checkpoint(id);
      const group = await this.#join({ group: id, access, signaling, ...(key && { key }) }, feeds);
      const context = host.internals().groups.get(id);
      if (context === undefined) throw group.status().stopped ?? new RaftError('CLOSED', 'the group was closed');
      const isImported = slot.entry.restore === 'imported' && !context.replicas.visible.member.isEmpty;
      const recovery = new RecoveryPeers({ context, deps: this.#context.deps, checkpoint, isImported });
      context.features.push(recovery, this.#superseded.watch(context), logMismatches(context, settings));
      context.features.push(new PresenceRelay(context, (link) => connections.pauseOf(link.signalingName)));
      const isOwned = slot.entry.owner === backendOwner;
      context.features.push(new AccountLinks({ context, connections, recovery, isOwned }));
      const size = new SizeLimit({ context, clock, settings, handedOverBytes: slot.entry.handedOverBytes });
      context.features.push(size);
      await size.assess();
      const intake = new SnapshotIntake(context.replicas, clock);
      const hosted = new HostedGroup({
        group,
        replica: () => host.replicaOf(id),
        clock,
        feeds,
        recovery,
        intake,
        size,
        deps: this.#context.deps,
      });
      slot.state = { kind: 'loaded', hosted };
      if (hosted.sizeProblem !== null) slot.report(hosted.sizeProblem);
      hosted.leadSoon();
      group.on('stopped', stopped);
      group.on('conflict', ({ code }) => {
        // The server's side still commits, so this does not affect `/readyz`.
        if (code === 'RECOVERED_TWICE') settings.logProblem(`conflict of group ${id}`, splitAdvice);
      });
      return hosted;
    } catch (error) {
      const isFull = error instanceof RaftError && error.code === 'QUOTA_EXCEEDED';
      const problem = { cause: 'group-failed', advice: `it cannot be opened: ${messageOf(error)}` } as const;
      return slot.fail(problem, Math.min(slot.backOff(), isFull ? quickRetryMs : retryMs));
    }
  }

  #feedsOf(slot: GroupSlot): FeedRetention {
    const { id: group } = slot;
    const { host, index, settings, backups } = this.#context.deps;
    const log = (): FeedLog | null => {
      const replica = host.replicaOf(group);
      return replica && new FeedLog(replica, slot.generation ?? replica.record.generation ?? []);
    };
    const registered = (): void => backups?.groupChanged(group);
    return new FeedRetention({ group, index, settings, log, registered }, slot.entry.feeds);
  }

  #join(invite: DecodedInvite, feeds: FeedRetention): Promise<LogOnlyGroup> {
    const { entries = defaultSnapshotOptions.entries, ...raft } = this.#context.deps.settings.compaction ?? {};
    const snapshots = {
      isHeldBack: (index: number) => feeds.needsLogBefore(index),
      ...defaultSnapshotOptions,
      entries,
    };
    const { timing, maxGroupBytes, serverTime } = this.#context.deps.settings;
    const trailingBytes = Math.min(defaultRaftOptions.trailingBytes, Math.floor(tailShare * maxGroupBytes));
    const settings = {
      ...withoutHistory.settings,
      snapshots,
      serverTime,
      maxImageBytes: Math.min(defaultMemberOptions.maxLogBytes, 2 * maxGroupBytes),
      uploadLimits: {
        usualBytes: Math.floor(uploadShares.usual * maxGroupBytes),
        maxBytes: Math.floor(uploadShares.max * maxGroupBytes),
      },
      // This replaces the member's Raft options as a whole, and the core's own defaults are faster.
      raft: { ...defaultMemberOptions.raft, trailingBytes, ...raft },
    };
    return this.#context.deps.loadLimit.run(() => {
      if (this.#context.isClosing) throw new RaftError('CLOSED', 'this server is shutting down');
      const { database, host } = this.#context.deps;
      return database.inOneBatch(invite.group, 'updated', () =>
        host.join(statelessMachine, invite, { settings, timing }),
      );
    });
  }

  #failWithoutRecord(slot: GroupSlot): null {
    const problem: GroupProblem =
      slot.entry.restore === 'awaited'
        ? { cause: 'needs-restore', advice: 'clients are waiting for it, and it has not been restored yet' }
        : { cause: 'no-data', advice: 'this server has no data for the group, and is waiting for a browser' };
    return slot.fail(problem);
  }
}
