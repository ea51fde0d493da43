/** Tests the checker of invariant L10: a large payload is not queued on a link that is still transmitting it. */
import { expect, test, vi } from 'vitest';
import type { MemberMessage } from '../../../../src/transport/messages.ts';
import { ResendChecker } from '../../../../toolkit/simulation/checkers/resend-checker.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import type { SlowLink } from '../../../../toolkit/simulation/cluster/slow-links.ts';

const from = nodeId('a');
const to = nodeId('b');
const entries = [{ index: 1, term: 1, kind: 'command', data: new Uint8Array(2000) }];
const append = { kind: 'AppendEntries', from, to, term: 1, entries } as unknown as MemberMessage;
const link = { isReliable: true } as SlowLink;

test('invariant L10 accepts one resend after each disconnection, and catches any other', () => {
  const fail = vi.fn<(invariant: string, message: string) => void>();
  const checker = new ResendChecker(fail, () => 1);
  checker.queued(link, append);
  for (let disconnections = 0; disconnections < 3; disconnections++) {
    checker.abandoned(from, to);
    checker.queued(link, append);
  }
  expect(fail).not.toHaveBeenCalled();
  checker.queued(link, append);
  expect(fail).toHaveBeenCalledWith('L10', expect.stringContaining('resends entry 1'));
});
