/**
 * A saved `#run=` link is stored data: it holds only a setup and actions, so any change to what members send, or when,
 * shows its reader another run. Release 1.0.0-rc.2 wrote the links and hashes in `saved-runs.json`. Never edit them.
 */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { readAddress, unpackRun } from '../../demo/lab/address.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { formatRecord } from '../../toolkit/trace/records.ts';
import savedRuns from './saved-runs.json' with { type: 'json' };

test.each(savedRuns)('a saved link shows the same run: $story', async ({ link, hash, records }) => {
  const address = readAddress(link);
  if (address?.kind !== 'run' || address.at === null) throw new Error('the link names no moment of a run');

  const cluster = SimulatedCluster.play(await unpackRun(address.data), address.at);

  // The visualizer draws everything from the records.
  const shown = cluster.take().map(formatRecord).join('\n');
  expect({ hash: cluster.hash, records: createHash('sha256').update(shown).digest('hex') }).toEqual({ hash, records });
});
