/** Today's server recovers a group from a page of the previous release. */
import { cpSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../src/index.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { mount, polling } from '../server/mounted.ts';
import { released } from './released-code.ts';
import { notesBy, signedNotesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

vi.setConfig({ testTimeout: 120_000 });

async function mergeAfterRollback<State>(
  machineBy: (define: typeof defineMachine) => MachineDefinition<State, string, number>,
) {
  const board = { name: 'board', machine: lenient(machineBy(defineMachine)) };
  let server = await mount({ keepVote: true });
  const { id, invite } = await server.flotilla.open(board);
  const directory = temporaryFolder();
  const open = async () => {
    const group = await released.joinGroup({
      machine: machineBy(released.defineMachine),
      invite,
      directory,
      immediate: true,
    });
    onTestFinished(() => group.close());
    return group;
  };
  const first = await open();
  await expect.poll(() => first.status().server?.isHosted, polling).toBe(true);
  first.close();
  await server.flotilla.close();
  const volume = temporaryFolder();
  cpSync(server.directory, volume, { recursive: true });
  server = await server.restart();
  const before = await open();
  await before.propose('in the page');
  before.close();

  server = await server.restart({ store: { directory: volume } });
  await (await server.flotilla.open(board)).propose('after the rollback');
  const page = await open();
  await expect.poll(() => page.status().server?.problem ?? '', polling).toContain('rolled back');
  await server.flotilla.recover({ id });
  await expect.poll(() => page.status().stopped?.code, polling).toBe('RECOVERED');
  return { reopened: await open(), backend: await server.flotilla.open(board) };
}

test('I11 merges the commands of a released page with access control', async () => {
  const { reopened, backend } = await mergeAfterRollback(signedNotesBy);
  expect(backend.state).toMatchObject([{ text: 'in the page' }, { text: 'after the rollback' }]);
  await expect.poll(() => reopened.state, polling).toEqual(backend.state);
});

test('I11 merges the commands of a released page after a rollback', async () => {
  const { reopened } = await mergeAfterRollback(notesBy);
  await reopened.propose('next');
  expect(reopened.state).toEqual(['in the page', 'after the rollback', 'next']);
});
