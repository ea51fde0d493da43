/** The collection of a writer's log, between real hosts in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { crc32c } from '../../../../src/encoding/crc32c.ts';
import { LogDownload } from '../../../../src/server/hosting/recovery/log-download.ts';
import { LogSource } from '../../../../src/features/recovery/log-source.ts';
import { LogCollection } from '../../../../src/server/hosting/recovery/log-collection.ts';
import { MemoryDatabase } from '../../../../src/storage/memory.ts';
import { hostId, keys, Tabs } from '../../../host/tabs.ts';

/** Lets host 0 collect the log of host 1, for 70 seconds, as a server whose store is empty or has a snapshot. */
async function collect(maxGroupBytes: number, { hasSnapshot = false } = {}) {
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(2);
  const context = hosts[0]?.internals().groups.get(groups[0]?.id ?? expect.fail()) ?? expect.fail();
  const logProblem = vi.fn();
  const compact = async (): Promise<void> => {
    const group = groups[0] ?? expect.fail();
    await tabs.outcome(group.propose('one more'));
    await tabs.outcome(group.snapshot());
    await tabs.pass(1000);
  };
  if (hasSnapshot) await compact();
  const database = hasSnapshot
    ? Object.assign(context.platform.database, { flush: () => Promise.resolve() })
    : new MemoryDatabase({ host: hostId(0), keys });
  const collection = new LogCollection(
    { context, table: null, authorizations: new Map(), visitors: new Map(), accessOf: () => 'writer' },
    { clock: tabs.clock, database, settings: { maxGroupBytes, logProblem } } as never,
  );
  const source = context.features.find((feature) => feature instanceof LogSource) ?? expect.fail();
  let parts = 0;
  source.onMessage = (message, from) => {
    if (message.kind !== 'LogPart') return true;
    parts++;
    collection.receive(message, from);
    return true;
  };
  for (let second = 0; second < 70; second++) {
    collection.poll(1);
    await tabs.pass(1000);
  }
  return { collection, logProblem, parts, compact };
}

test("I10 keeps a collected log readable when the server's snapshot is replaced", async () => {
  const { collection, compact } = await collect(Infinity, { hasSnapshot: true });
  const { log } = collection.logs[0] ?? expect.fail();
  const { bytes, checksum } = log.state.snapshot ?? expect.fail();
  await compact();
  await compact();
  expect(crc32c(await log.read(0, bytes))).toBe(checksum);
});

test('I10 names a writer whose download keeps failing, and waits until the operator skips it', async () => {
  const finish = vi.spyOn(LogDownload.prototype, 'finish').mockImplementation(() => {
    throw new RangeError('the snapshot is damaged');
  });
  onTestFinished(() => finish.mockRestore());
  const { collection } = await collect(Infinity);
  expect(collection.unresponsive).toEqual([hostId(1)]);
  expect(collection.poll(1)).toBe(false);
  collection.skipped.add(hostId(1));
  expect(collection.poll(1)).toBe(true);
});

test('I10 reports a log over the size limit once, and stops downloading it', async () => {
  const { collection, logProblem, parts } = await collect(1);
  expect(logProblem).toHaveBeenCalledExactlyOnceWith(expect.anything(), expect.stringContaining(hostId(1)));
  expect(parts).toBe(2);
  expect(collection.poll(1)).toBe(true);
});
