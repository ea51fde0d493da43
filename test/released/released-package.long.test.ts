import { expect, onTestFinished, test } from 'vitest';
import { importPackage, importTesting } from './released-package.ts';
import { notesBy } from './server-groups.ts';

test('`flotilla/testing` of e52f9690 runs a machine of that release', async () => {
  const { defineMachine } = await importPackage('e52f9690');
  const { openCluster } = await importTesting('e52f9690');
  const cluster = await openCluster({ machine: notesBy(defineMachine), members: 2 });
  onTestFinished(() => cluster.close());
  for (const member of cluster.members) await member.propose('note');
  await cluster.untilConverged();
  expect(await Promise.all(cluster.members.map((member) => member.state()))).toEqual([
    ['note', 'note'],
    ['note', 'note'],
  ]);
});
