import { expect, test } from 'vitest';
import type { Entry, NodeId } from '../../../src/core/types.ts';
import { UnappliedOperations } from '../../../src/features/access-control/member/unapplied-operations.ts';
import { encodeOperation } from '../../../src/features/access-control/table/operations.ts';
import type { PersonId } from '../../../src/ids.ts';
import { encodeLogCommand, encodePayload, sessionId } from '../../../src/machine/log/log-command.ts';

const proposer = 'owner.1' as NodeId;
const header = { elapsedMs: 0, wallTime: 0, versionLimit: 1, proposer, session: sessionId(proposer, 0), known: 0 };
const user = `${'B'.repeat(21)}A` as PersonId;
const removal = encodePayload({ kind: 'access-control', version: 1, body: encodeOperation({ kind: 'remove', user }) });
const command = encodePayload({ kind: 'command', version: 1, body: new Uint8Array(1) });

class Log {
  term = 1;
  appliedIndex = 0;
  payloads: Uint8Array[] = [];

  get lastIndex(): number {
    return this.payloads.length;
  }

  entryAt(index: number): Entry | undefined {
    const payload = this.payloads[index - 1];
    const data = payload && encodeLogCommand({ ...header, sequence: index, payload });
    return data && { index, term: this.term, kind: 'command', data };
  }
}

test('R28 an operation counts from its append until it is applied', () => {
  const log = new Log();
  const operations = new UnappliedOperations(log);
  log.payloads.push(command);
  expect(operations.exist).toBe(false);
  log.payloads.push(removal, command);
  log.appliedIndex = 1;
  expect(operations.exist).toBe(true);
  log.appliedIndex = 2;
  expect(operations.exist).toBe(false);
});

test('R28 a leader of a later term reads the entries that have replaced its earlier ones', () => {
  const log = new Log();
  const operations = new UnappliedOperations(log);
  log.payloads = [command, command];
  expect(operations.exist).toBe(false);
  log.term = 3;
  log.payloads = [removal, command];
  expect(operations.exist).toBe(true);
});
