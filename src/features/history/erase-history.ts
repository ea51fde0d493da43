/** Deletes the version history at an erasure (K21). Every page has this, also without the `history` option. */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';

export function eraseHistory(context: FeatureContext): GroupFeature {
  let handled = 0;
  return {
    onGroupChanged() {
      const { member, isCopy } = context.replicas.visible;
      const { machine, applier } = member.components;
      const { erasedAt } = machine;
      if (erasedAt === 0 || erasedAt === handled) return;
      const isFrozen = isCopy || applier.refusal !== null;
      if (!isFrozen && member.appliedIndex < member.savedCommit) return;
      handled = erasedAt;
      // A recovery can lower the index, so a higher one may be an earlier erasure. A tab that lags cannot tell.
      const mayLag = isFrozen || !context.replicas.isPrimary();
      // After a failure, the next change tries again.
      context.platform.database.eraseHistory?.(context.record.group, erasedAt, mayLag).catch(() => (handled = 0));
    },
  };
}
