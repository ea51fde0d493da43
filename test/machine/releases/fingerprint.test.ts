/** What a reader without the machine, such as a server, learns about releases from an entry. */
import { expect, test } from 'vitest';
import { type DecodedPayload, sessionId, encodePayload, type SessionId } from '../../../src/machine/log/log-command.ts';
import { claimOf, releaseAfter } from '../../../src/machine/releases/claims.ts';
import {
  emptyTag,
  type Fingerprint,
  isEmptyTag,
  markSession,
  taggedRelease,
  tagOf,
} from '../../../src/machine/releases/fingerprint.ts';
import { decodeContent, type Proposed } from '../../../src/machine/log/entries.ts';

const [known, sender] = ['aaaaaaaaaa', 'bbbbbbbbbb'] as [Fingerprint, Fingerprint];
const unmarked = sessionId('s', 0);
const marked = markSession(unmarked, sender);
const command = (version: number): DecodedPayload => ({ kind: 'command', version, body: tagOf(sender) });
const upgrade = { kind: 'upgrade', version: 1002 } as DecodedPayload;
const proposed = (payload: DecodedPayload, session: SessionId) =>
  decodeContent(encodePayload(payload), session) as Proposed;

test.each([
  ['a command names its release', known, marked, command(1002), 1002, sender],
  ['a command for another version names none', known, marked, command(1001), 1002, known],
  ["a byte machine's command only looks tagged", null, unmarked, command(1002), 1002, null],
  ['an upgrade names the release of its sender', known, marked, upgrade, 1001, sender],
  ['an upgrade that keeps the version keeps a known release', known, marked, upgrade, 1002, known],
  ['an upgrade that keeps the version names the first release', null, marked, upgrade, 1002, sender],
])('C20 %s', (_, release, session, payload, before, expected) => {
  expect(releaseAfter(release, session, proposed(payload, session), before, 1002)).toBe(expected);
});

test('C21 an operation of access control claims no release', () => {
  const operation = { kind: 'access-control', version: 1002, body: new Uint8Array(0) } as DecodedPayload;
  expect(claimOf(proposed(operation, marked), 1002, 1002)).toBeNull();
});

test('a section of one byte is neither a tag nor, unless it is the marker, the empty tag', () => {
  expect([taggedRelease(emptyTag), isEmptyTag(emptyTag), isEmptyTag(Uint8Array.of(0))]).toEqual([null, true, false]);
});
