/** The machine of `chaos.html`. It uses a table, rejections, `may`, `due` and the apply context. */
import { defineMachine, type MachineDefinition, Table } from '../../src/index.ts';

export interface Ledger {
  readonly balances: Table<string, number>;
  readonly auditAt: number | null;
}

export type LedgerCommand = { op: 'add'; amount: number; id: number } | { op: 'visit' } | { op: 'audit' };

const initial: Ledger = { balances: new Table(), auditAt: null };

export const ledger: MachineDefinition<Ledger, LedgerCommand, number> = defineMachine({
  name: 'ledger',
  initial,
  may: (_: Ledger, command: LedgerCommand, { role }) => command.op !== 'add' || command.amount < 8 || role === 'owner',
  apply({ balances, auditAt }: Ledger, command: LedgerCommand, { author, time, random }) {
    if (command.op === 'audit') return { state: { balances, auditAt: null }, result: random.below(1000) };
    const balance = (balances.get(author.id) ?? 0) + (command.op === 'add' ? command.amount : 1);
    if (balance < 0) throw new Error(`you lack ${-balance}`);
    return { state: { balances: balances.set(author.id, balance), auditAt: auditAt ?? time + 1000 }, result: balance };
  },
  due: ({ auditAt }) => (auditAt === null ? null : { at: auditAt, command: { op: 'audit' } }),
});
