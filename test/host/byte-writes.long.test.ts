/** C37 through the public API. `test/machine/byte-guard.test.ts` has the cases. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { collectWarnings } from '../warnings.ts';

interface Command {
  readonly bytes?: Uint8Array;
}

const readings = () =>
  defineMachine({
    name: 'readings',
    initial: { bytes: new Uint8Array(0), sum: 0 },
    apply(state, { bytes = state.bytes }: Command) {
      return { state: { bytes, sum: bytes.reduce((sum, byte) => sum + byte, 0) }, result: bytes };
    },
  });

test("C37 a leader's writes to whatever bytes it holds reach no command, snapshot or other member", async () => {
  const warnings = collectWarnings();
  const cluster = await openCluster({ machine: readings(), members: 2, seed: 1 });
  const ann = await cluster.untilLeader();
  const { group } = ann;
  const sent = Uint8Array.of(1, 2, 3);
  const proposed = group.propose({ bytes: sent });
  for (const bytes of [sent, group.pending[0]?.command.bytes, group.optimistic.bytes]) bytes?.subarray(0).fill(9);
  const result = await cluster.wait(proposed);
  result[0] = 9;
  await ann.propose({});
  expect(group.state).toEqual({ bytes: Uint8Array.of(1, 2, 3), sum: 6 });

  new DataView(group.state.bytes.buffer).setUint8(1, 9);
  await cluster.wait(group.snapshot());
  await cluster.advance(20_000);
  const right = { bytes: Uint8Array.of(1, 2, 3), sum: 6 };
  expect(cluster.members.map((member) => member.group.state)).toEqual([right, right]);
  await ann.reload();
  await cluster.untilConverged();
  expect(cluster.members.map((member) => member.group.state)).toEqual([right, right]);
  expect(warnings).toEqual([expect.stringContaining('byte array')]);
  await cluster.close();
});
