/** The notice of a group that has stopped, or has not opened, has a button only if that can help. */
import { assert, expect, onTestFinished, test } from 'vitest';
import { markUnlisted } from '../../src/errors.ts';
import { defineMachine, explainFailure, RaftError, type RaftErrorCode, trackSync } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';

function buttonsFor(error: RaftError): string[] {
  const { notices } = explainFailure(error).getSnapshot();
  expect(notices).toMatchObject([{ kind: 'error', text: error.userMessage }]);
  return notices.flatMap(({ actions }) => actions.map(({ label }) => label));
}

test.each<[string[], RaftErrorCode[]]>([
  [['Open again'], ['RECOVERED', 'CLOSED', 'STORAGE_FAILED', 'QUOTA_EXCEEDED', 'TIMEOUT', 'SIGNED_OUT']],
  [['Reload'], ['NOT_SUPPORTED', 'INVALID_ARGUMENT']],
  [[], ['NO_SUCH_GROUP', 'INVALID_INVITE', 'INVITE_ENDED', 'WRONG_MACHINE', 'BANNED', 'REMOVED', 'STORAGE_CORRUPT']],
])('offers %j after %j', (buttons, codes) => {
  for (const code of codes) expect(buttonsFor(new RaftError(code, 'a reason'))).toEqual(buttons);
});

test('a browser whose admission was lost can open the group again', () => {
  expect(buttonsFor(markUnlisted(new RaftError('REMOVED', 'not listed')))).toEqual(['Open again']);
});

test.each([
  ['an invite', false, []],
  ['an account', true, ['Open again']],
])('a removed user with %s can open the group again: %s', async (_, server, buttons) => {
  const machine = defineMachine({
    name: 'idle',
    initial: 0,
    may: 'editor',
    apply: (state: number) => ({ state, result: null }),
  });
  const cluster = await openCluster({ machine, server });
  onTestFinished(() => cluster.close());
  const [owner, removed] = cluster.members;
  assert(owner && removed?.group.me);
  const sync = trackSync(removed.group);
  const remover = server
    ? await cluster.server.run((flotilla) => flotilla.open({ name: 'test', machine }))
    : owner.group;
  await cluster.wait(remover.users.remove(removed.group.me.id));
  await cluster.advance(5000);
  remover.close();
  expect(removed.group.status().stopped?.code).toBe('REMOVED');
  expect(sync.getSnapshot().notices[0]?.actions.map(({ label }) => label)).toEqual(buttons);
});
