/** The fields of `RaftError` other than `message`, and the completeness of docs/errors.md. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { RaftError, type RaftErrorCode } from '../src/errors.ts';
import { userMessageOf } from '../src/machine/log/committed-command.ts';

const page = readFileSync(new URL('../docs/errors.md', import.meta.url), 'utf8');

/** Every error code. The `Record` type makes the compiler reject a missing or unknown code. */
const codes: Record<RaftErrorCode, true> = {
  ABORTED: true,
  BANNED: true,
  BUSY: true,
  CANNOT_LEAD: true,
  CHANGE_IN_PROGRESS: true,
  CLOSED: true,
  COMMAND_OUTDATED: true,
  COMPACTED: true,
  COPIED: true,
  DIVERGED: true,
  DUE_FAILED: true,
  EXPIRED: true,
  INVALID_ARGUMENT: true,
  INVALID_INVITE: true,
  INVITE_ENDED: true,
  INVARIANT_VIOLATED: true,
  LAST_VOTER: true,
  MACHINE_EXHAUSTED: true,
  MEMBERS_CHANGED: true,
  MIGRATION_FAILED: true,
  NOT_ALLOWED: true,
  NOT_A_MEMBER: true,
  NOT_CAUGHT_UP: true,
  NOT_DETERMINISTIC: true,
  NOT_SUPPORTED: true,
  NOT_RECOVERABLE: true,
  NO_SUCH_GROUP: true,
  ONLY_COPY: true,
  QUOTA_EXCEEDED: true,
  READ_ONLY: true,
  REJECTED: true,
  RECOVERED: true,
  RECOVERED_TWICE: true,
  REMOVED: true,
  ROOM_CONFLICT: true,
  SESSION_FORGOTTEN: true,
  SIGNED_OUT: true,
  SNAPSHOT_FAILED: true,
  STORAGE_CORRUPT: true,
  STORAGE_FAILED: true,
  STORAGE_IN_USE: true,
  STORAGE_LOST: true,
  TIMEOUT: true,
  TOO_LARGE: true,
  TOO_MANY_BANNED: true,
  UNSENT_COMMANDS: true,
  UPGRADE_REQUIRED: true,
  UPGRADE_TOO_EARLY: true,
  VERSION_NOT_IN_FORCE: true,
  WRONG_MACHINE: true,
};

const rows = page
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );

describe('the error table in docs/errors.md', () => {
  test('lists every code once, in alphabetical order', () => {
    expect(rows.map(([code]) => code)).toEqual(
      Object.keys(codes)
        .sort()
        .map((code) => `\`${code}\``),
    );
  });

  test.each(rows)('documents the outcome, meaning, retry advice and remedy of %s', (...row) => {
    const [code = '', outcome, meaning, again, advice] = row;
    expect(['`not-done`', '`unknown`', 'either']).toContain(outcome);
    expect(again).toBe(new RaftError(code.slice(1, -1) as RaftErrorCode, '').retry);
    for (const text of [meaning, advice]) expect(text?.length).toBeGreaterThan(5);
  });
});

describe('userMessage', () => {
  const message = 'member 7 lost its quorum';
  const withReason: readonly string[] = ['REJECTED', 'NOT_ALLOWED', 'INVITE_ENDED'];
  const developerTerms =
    /\b(quorum|leader|voter|learner|member|replica|log|snapshot|machine|command|commit\w*|outbox|session|signaling|host|group|index|store)s?\b|`|[a-z][A-Z]|_/;

  test.each(Object.keys(codes).filter((code) => !withReason.includes(code)))(
    'of %s is a sentence without developer terms',
    (code) => {
      for (const outcome of ['not-done', 'unknown'] as const) {
        const { userMessage } = new RaftError(code as RaftErrorCode, message, { outcome });
        expect(userMessage).toMatch(/^[A-Z].*\.$/);
        expect(userMessage).not.toMatch(developerTerms);
      }
    },
  );

  test.each(withReason)('of %s is the reason for the refusal', (code) => {
    expect(new RaftError(code as RaftErrorCode, 'it is not your turn').userMessage).toBe('it is not your turn');
  });

  test('is generic only for failures that a user cannot act on', () => {
    const isGeneric = (code: string): boolean =>
      new RaftError(code as RaftErrorCode, message).userMessage === 'Something went wrong.';
    const forDevelopers = ['CANNOT_LEAD', 'COMPACTED', 'DUE_FAILED', 'INVALID_ARGUMENT', 'SNAPSHOT_FAILED'];
    expect(Object.keys(codes).filter(isGeneric)).toEqual(forDevelopers);
  });

  test.each(Object.keys(codes))('of %s does not assume a server, an invite or an account', (code) => {
    const { userMessage } = new RaftError(code as RaftErrorCode, '');
    expect(userMessage).not.toMatch(/server|your connection|account|sign in/i);
    if (code !== 'INVALID_INVITE') expect(userMessage).not.toMatch(/invite/i);
  });

  test('of STORAGE_CORRUPT has advice other than a reload, which does not repair a store', () => {
    const { userMessage } = new RaftError('STORAGE_CORRUPT', message);
    expect(userMessage).toContain('Use another device');
    expect(userMessage).not.toMatch(/reload/i);
  });

  test('suggests a retry only if the call had no effect', () => {
    expect(new RaftError('TIMEOUT', message).userMessage).toMatch(/try again/i);
    for (const code of Object.keys(codes) as RaftErrorCode[]) {
      expect(new RaftError(code, message, { outcome: 'unknown' }).userMessage).not.toMatch(/try again/i);
    }
  });
});

test('an error with an unknown outcome never has `retry` set to `yes`', () => {
  for (const code of Object.keys(codes) as RaftErrorCode[]) {
    expect(new RaftError(code, '', { outcome: 'unknown' }).retry).not.toBe('yes');
    expect(new RaftError(code, '', { outcome: 'unknown', settled: Promise.resolve() }).retry).toBe('no');
  }
});

test.each([
  ['Error: it is not your turn', 'it is not your turn'],
  ['NotYourTurnError: wait for Ann', 'wait for Ann'],
  ['Ann: wait', 'Ann: wait'],
  ['Error', 'the app could not complete this action'],
  ['the machine failed', 'the app could not complete this action'],
])('the rejection reason %j is shown to end users as %j', (reason, text) => {
  expect(userMessageOf(reason, undefined)).toBe(text);
});
