/** Runs the storage acceptance suite on PostgreSQL. */
import { randomUUID } from 'node:crypto';
import { describe, test } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import { Unanswered } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { LeasedStore } from '../../../../src/server/stores/leases/leased-store.ts';
import { openTables } from '../../../../src/server/stores/postgres/open-postgres.ts';
import { postgres } from '../../../../src/server/stores/postgres/postgres-option.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { storageAcceptance } from '../../../../toolkit/testing/storage-acceptance.ts';
import { faultyHarness } from '../../../storage/fixtures.ts';
import { own, poolFor, usePostgres } from './fixture.ts';

const cluster = usePostgres();
let writes = 0;

describe.skipIf(!hasPostgres).each([
  ['the PostgreSQL store', false],
  ['the PostgreSQL store, when the answer to every third write is lost', true],
])('%s', (_, losesAnswers) => {
  const place = async () => {
    const clock = systemClock;
    const log = () => undefined;
    const tables = await openTables(postgres(poolFor(cluster().url())), { clock, log });
    const write = tables.write.bind(tables);
    tables.write = async (...given) => {
      const isWritten = await write(...given);
      if (losesAnswers && ++writes % 3 === 0) throw new Unanswered('the answer was lost');
      return isWritten;
    };
    const store = await LeasedStore.open({ tables, clock, log, randomId: randomUUID, address: null });
    const claim = await own(store, randomUUID());
    return faultyHarness(
      (group) => Promise.resolve(claim.database.records(group)),
      () => store.close(),
      losesAnswers,
    );
  };
  for (const accepted of storageAcceptance(place)) test(accepted.name, () => accepted.run());
});
