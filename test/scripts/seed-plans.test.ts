import { expect, test } from 'vitest';
import { firstSeedOf, planNames } from '../../scripts/simulate-server/seed-plans.ts';

test('each plan starts at the first seed of its range', () => {
  expect(Object.fromEntries(planNames.map((name) => [name, firstSeedOf(name, 0, 1)]))).toEqual({
    serve: 0,
    backend: 4_000_000_000,
    accounts: 4_100_000_000,
    cluster: 4_200_000_000,
    hibernation: 4_250_000_000,
    'node-hibernation': 4_270_000_000,
    mixed: 4_280_000_000,
    people: 4_290_000_000,
    receipts: 4_293_000_000,
    adoption: 4_294_000_000,
    releases: 4_294_400_000,
    'personal-links': 4_294_900_000,
  });
});

test('a batch may skip seeds, but not leave its plan', () => {
  expect(firstSeedOf('node-hibernation', 9_999_990, 10)).toBe(4_279_999_990);
  expect(firstSeedOf('node-hibernation', 9_999_990, 11)).toBeNull();
  expect(firstSeedOf('people', 2 ** 32 - 4_290_000_000, 1)).toBeNull();
});
