/**
 * Random schedules of the core (`chaos/`). `CHAOS_SEED` is the first seed, and `CHAOS_SCHEDULES` the number of seeds.
 * `chaos.long.test.ts` plays further seeds, and shows that the schedules detect broken rules.
 */
import { expect, test } from 'vitest';
import { expectSafeSchedules, usualCount } from './chaos/expect-safe-schedules.ts';

const first = Number(process.env.CHAOS_SEED ?? 1);
const count = Number(process.env.CHAOS_SCHEDULES ?? usualCount);

test(
  'E22 E23 Q10 R28 W1 W4 W6 W7 W9 the group stays safe on random schedules, and recovers from them',
  { timeout: 60_000 + 200 * count },
  async () => {
    expect([first, count].every(Number.isSafeInteger) && count > 0, 'CHAOS_SEED and CHAOS_SCHEDULES').toBe(true);
    await expectSafeSchedules(first, count);
  },
);
