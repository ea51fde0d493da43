/** The notice of a group that has stopped, or has not opened, has a button only if that can help. */
import { expect, test } from 'vitest';
import { markUnlisted } from '../../src/errors.ts';
import { explainFailure, RaftError, type RaftErrorCode } from '../../src/index.ts';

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
