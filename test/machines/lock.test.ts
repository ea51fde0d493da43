/** What `lock` demands of a sender, and what a seal changes. `ready-made.long.test.ts` has its model. */
import { expect, test } from 'vitest';
import { lock, lockOf } from '../../src/machines/lock.ts';
import { alice } from '../machine/log.ts';
import { SingleLog } from '../machine/single-log.ts';

const door = { op: 'acquire', name: 'door', wait: true } as const;

test.each([
  { ...door, ttlMs: 5 },
  { op: 'leave', name: 'door' },
])('a sender refuses $op without an owner', (command) => {
  const { replica } = new SingleLog(lock());
  expect(() => replica.commands.encodeProposal(command)).toThrow(
    expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining('`owner`') as string }),
  );
  expect(() => replica.commands.encodeProposal({ ...command, owner: 'ann' })).not.toThrow();
});

test.each([true, false])('a stored command without an owner belongs to its proposer, if sealed: %s', (isSealed) => {
  const log = new SingleLog(lock());
  if (isSealed) log.seal();
  log.run({ ...door, owner: 'ben', ttlMs: 60_000 });
  log.run({ ...door, ttlMs: 5 });
  expect(lockOf(log.state, 'door')?.queue).toEqual([{ owner: alice, ttlMs: 5 }]);
  log.run({ op: 'leave', name: 'door' });
  expect(lockOf(log.state, 'door')?.queue).toEqual([]);
});

/** Ann's lock expires half a second before Cy's command, and Ben waits for a shorter turn than that. */
function afterLateCommand(isSealed: boolean): unknown {
  const log = new SingleLog(lock());
  if (isSealed) log.seal();
  log.run({ ...door, owner: 'ann', ttlMs: 1500 });
  log.run({ ...door, owner: 'ben', ttlMs: 100 });
  log.run({ ...door, owner: 'cy', ttlMs: 100 });
  return lockOf(log.state, 'door');
}

test("a waiter's turn starts with the command that grants it", () => {
  expect(afterLateCommand(true)).toEqual({
    owner: 'ben',
    token: 2,
    ttlMs: 100,
    until: 6100,
    queue: [{ owner: 'cy', ttlMs: 100 }],
  });
});

test("C33 before the seal, a waiter's turn starts at the expiry", () => {
  expect(afterLateCommand(false)).toMatchObject({ owner: 'cy', token: 3, queue: [] });
});
