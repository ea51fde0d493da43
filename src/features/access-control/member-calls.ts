/** Tells the sync status of the application's calls that remove a user or a device, or change a role. */
import type { CallOptions } from '../../group/calls.ts';
import type { MemberCalls, MemberOperation } from '../../group/personal-links.ts';
import type { Member } from '../../member/member.ts';
import { isCommand } from '../../machine/log/log-command.ts';
import { tableOf } from './member/access-policy.ts';
import { operationIn } from './member/command-gate.ts';

const quietCalls = /* @__PURE__ */ new WeakSet<CallOptions>();

/** Returns the options for a call that is one step of a procedure, which reports its own outcome. */
export function quietly(options: CallOptions): CallOptions {
  const quiet = { ...options };
  quietCalls.add(quiet);
  return quiet;
}

export class MemberCallReports implements MemberCalls {
  onCall: MemberCalls['onCall'] = null;
  readonly #member: () => Member<unknown, unknown, unknown>;

  constructor(member: () => Member<unknown, unknown, unknown>) {
    this.#member = member;
  }

  report(operation: MemberOperation, options: CallOptions, call: Promise<unknown>): void {
    if (!quietCalls.has(options)) this.onCall?.(operation, call);
  }

  isInEffect(operation: MemberOperation): boolean {
    const table = tableOf(this.#member());
    if (table === null) return false;
    if (operation.kind === 'remove-device') return table.device(operation.device) === null;
    const user = table.user(operation.user);
    if (user !== null) return operation.kind === 'role' && user.role === operation.role;
    // An account can be removed, or get a role, before it has joined.
    if (table.backend === null) return true;
    const account = table.account(operation.user);
    if (account === null) return false;
    return account.removedAt !== null || (operation.kind === 'role' && account.role === operation.role);
  }

  isProposed(operation: MemberOperation): boolean {
    return this.#member().proposals.some(({ payload }) => {
      const proposed: Readonly<Record<string, unknown>> | null = isCommand(payload) ? null : operationIn(payload);
      return Object.entries(operation).every(([field, value]) => proposed?.[field] === value);
    });
  }
}
