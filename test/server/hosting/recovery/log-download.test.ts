/** The size limit of a log that a recovery downloads from a browser. */
import { expect, test } from 'vitest';
import type { Snapshot } from '../../../../src/core/types.ts';
import { splitIntoChunks } from '../../../../src/machine/snapshot/snapshot-stream.ts';
import { LogDownload } from '../../../../src/server/hosting/recovery/log-download.ts';
import type { LogPart } from '../../../../src/transport/messages.ts';

const limit = 1000;

test.each([
  { sessions: 4900, state: 900, exceeds: false },
  { sessions: 5900, state: 10, exceeds: false },
  { sessions: 6000, state: 10, exceeds: true },
  { sessions: 10, state: 1000, exceeds: true },
])('K13 a download exempts only sessions, up to five times the limit: %j', ({ sessions, state, exceeds }) => {
  const sections = [20, sessions, state].map((length) => new Uint8Array(length));
  const chunks = [...splitIntoChunks(sections, 300)];
  const snapshot = { index: 5, term: 1, bytes: chunks.reduce((sum, { length }) => sum + length, 0) } as Snapshot;
  const download = new LogDownload({ start: snapshot, snapshot, commit: 5, termEnds: [] }, []);
  const verdicts = chunks.map((data) => {
    expect(download.add({ ...download.next, data } as LogPart)).toBe(true);
    return download.exceeds(limit);
  });
  expect(verdicts.includes(true)).toBe(exceeds);
});
