/**
 * Advances the watermark that a page keeps for its server (I2) with every command. A server with slow heartbeats (E22)
 * persists and reports its commit index seconds late, so its reports would not reveal a rollback by a few commands. The
 * page needs no report: with at most one other voter, the server commits only entries that it has stored. In turn, a
 * server starts each incarnation at the end of its log (`loadMember`), so that a crash is not mistaken for a rollback.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';

export function trackServerWatermark(context: FeatureContext): GroupFeature {
  return {
    onMemberChanged() {
      const { member, lastSeen, connections } = context.replicas.networked;
      const { configuration, lastCommand } = member;
      if (!member.hasSlowHeartbeats || configuration.voters.length > 2 || configuration.outgoing.length > 0) return;
      const { leader, term, members } = member.status();
      const report = members.find(({ id }) => id === leader)?.report;
      if (report?.term !== term || report.applied < configuration.version) return;
      // Entries up to `report.commit` may have been committed by a larger configuration, without the server's disk.
      const stored = lastCommand > report.commit ? lastCommand : report.applied;
      for (const peer of connections.links) if (peer.admission.member === leader) lastSeen.reported(peer, stored);
    },
  };
}
