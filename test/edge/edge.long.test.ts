/** Runs `flotilla/edge` in workerd. */
import { expect, test } from 'vitest';
import { signalingOf } from '../../src/identity/invite.ts';
import { list } from '../host/tabs.ts';
import { until, visitor } from '../node/server-process.ts';
import { Workerd } from './workerd.ts';

test('a group in the example stays available after the last visitor leaves, and after a crash', async () => {
  const workerd = await Workerd.start({ entry: 'examples/edge/worker.ts' });
  const [ann, ben] = [await visitor(), await visitor()];
  const ofAnn = await ann.create(list, signalingOf(await workerd.address('board')));
  await ofAnn.propose('monday');
  await until(ofAnn, ({ member }) => member.leader !== null && member.role === 'follower');
  expect(await (await ben.join(list, ofAnn.invite)).propose('tuesday')).toBe(2);
  ann.close();
  ben.close();
  await workerd.kill();
  await workerd.run();
  const ofDan = await (await visitor()).join(list, ofAnn.invite);
  expect(await ofDan.propose('wednesday')).toBe(3);
  expect(ofDan.state).toEqual(['monday', 'tuesday', 'wednesday']);
});
