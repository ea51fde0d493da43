/** Tests the `logger` option of `openCluster`, whose members run in virtual time. */
import { expect, test } from 'vitest';
import { openCluster, registers } from '../../../toolkit/testing/index.ts';
import { RecordingLogger } from './recording-logger.ts';

test('a virtual cluster logs a failover, with the member that has won', async () => {
  const logger = new RecordingLogger();
  const group = await openCluster({ machine: registers, logger });
  await (await group.untilLeader()).crash();
  logger.events.length = 0;
  const successor = await group.untilLeader();
  await successor.read();
  const { id, term } = successor.group.status().member;
  expect(logger.all('election.won').at(-1)).toMatchObject({ member: id, term });
  await group.close();
});
