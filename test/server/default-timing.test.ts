/** The Raft core's own defaults are faster than those of a member, and a server must not fall back to them. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Host } from '../../src/host/host.ts';
import { memberOptions } from '../../src/host/opening-options.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { list } from '../host/tabs.ts';
import { mount } from './mounted.ts';

test('a server hosts a group with a heartbeat interval of 200 ms and an election timeout of 1 s', async () => {
  const join = vi.spyOn(Host.prototype, 'join');
  onTestFinished(() => join.mockRestore());
  const { flotilla } = await mount();
  await (await flotilla.open({ name: 'board', machine: list })).propose('hosted');
  const [, , options = {}] = join.mock.calls.findLast(([machine]) => machine === statelessMachine) ?? expect.fail();
  expect(memberOptions(options, 'full').raft).toMatchObject({ heartbeatTicks: 4, electionTicks: 20 });
});
