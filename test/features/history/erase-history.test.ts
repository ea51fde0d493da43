/** Which tabs may conclude from their state that kept versions precede an erasure. */
import { expect, test, vi } from 'vitest';
import { eraseHistory } from '../../../src/features/history/erase-history.ts';
import type { FeatureContext } from '../../../src/host/feature-context.ts';

const current = { erasedAt: 5, appliedIndex: 9, isCopy: false, isHalted: false, isPrimary: true };

test.each<[string, Partial<typeof current>, boolean[]]>([
  ['is current deletes all other states, once', {}, [false]],
  ['still replays its log deletes nothing', { appliedIndex: 5 }, []],
  ['has halted keeps the states after a later erasure', { appliedIndex: 5, isHalted: true }, [true]],
  ['has a stale store keeps them too', { appliedIndex: 5, isCopy: true }, [true]],
  ['is secondary keeps them too', { isPrimary: false }, [true]],
  ['knows of none deletes nothing', { erasedAt: 0 }, []],
])('K21 at an erasure, a tab that %s', (_, difference, keepsHigher) => {
  const { erasedAt, appliedIndex, isCopy, isHalted, isPrimary } = { ...current, ...difference };
  const components = { machine: { erasedAt }, applier: { refusal: isHalted ? new Error('halted') : null } };
  const visible = { isCopy, member: { appliedIndex, savedCommit: 9, components } };
  const database = { eraseHistory: vi.fn(() => Promise.resolve()) };
  const context = {
    record: { group: 'id' },
    platform: { database },
    replicas: { visible, isPrimary: () => isPrimary },
  };
  const feature = eraseHistory(context as unknown as FeatureContext);
  for (let i = 0; i < 2; i++) feature.onGroupChanged?.();
  expect(database.eraseHistory.mock.calls).toEqual(keepsHigher.map((keeps) => ['id', 5, keeps]));
});
