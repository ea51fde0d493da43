/** The optional fields that wire version 1.5 adds for slow links. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { SessionId } from '../../../src/machine/log/log-command.ts';
import type { GroupMessage } from '../../../src/transport/messages.ts';
import { decodeFrame, encodeFrame } from '../../../src/transport/wire/frame-codec.ts';

const route = { from: 'a' as NodeId, to: 'b' as NodeId };
const entries = [{ index: 8, term: 3, kind: 'command', data: Uint8Array.of(1, 2) }] as const;
const log = { ...route, term: 3, prevIndex: 7, prevTerm: 2, entries, omitted: [8, 0xffff_ffff] };
const command = { ...route, session: 's@1' as SessionId, sequence: 5, attempt: 0 };

test.each<GroupMessage>([
  { kind: 'AppendEntries', ...log, commit: 6 },
  { kind: 'CommittedEntries', ...log, question: 1, contact: null },
  { kind: 'Propose', ...command, proposer: route.from, known: 0, payloads: [], checkedAt: 7 },
  { kind: 'ProposeRefused', ...command, reason: 'early' },
])('$kind keeps its fields of version 1.5', (message) => {
  expect(decodeFrame(encodeFrame('GGGGGGGGGGGGGGGGGGGGGG' as GroupId, message)).message).toEqual(message);
});
