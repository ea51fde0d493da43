/** Pages of the previous release use a server that announces ICE servers, and says that it has no `authorize`. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { openRoom } from '../../src/node/index.ts';
import { mount } from '../server/mounted.ts';
import { released } from './released-code.ts';
import { notesBy } from './server-groups.ts';

test("a released page creates a room under its namespace's name, which a new page enters by that name", async () => {
  const { flotilla } = await mount({ iceServers: [{ urls: 'stun:127.0.0.1:9' }] });
  const options = { server: flotilla.address('board'), storage: 'memory' } as const;
  const unnamed = released.openRoom({ ...options, machine: notesBy(released.defineMachine) });
  await expect(unnamed).rejects.toThrow('the server has no `authorize`');
  await using old = await released.openRoom({ ...options, machine: notesBy(released.defineMachine), name: 'board' });
  await old.propose('milk');
  await using page = await openRoom({ ...options, machine: notesBy(defineMachine), name: 'board' });
  expect([page.id, await page.propose('eggs')]).toEqual([old.id, 2]);
});
