/** The removals and roles that the successor of an expired group starts with (O3). */
import { encodeOperation, type Operation } from '../../features/access-control/table/operations.ts';
import type { AccessTable } from '../../features/access-control/table/access-table.ts';

/** Returns the encoded operations that repeat what `authorize` does not know about the accounts of a table. */
export function inheritedRights(table: AccessTable | null): readonly Uint8Array[] {
  const operations: Operation[] = [];
  for (const [user, { role, authorizedRole, removedAt }] of table?.accounts ?? []) {
    const isRoleSet = role !== null && role !== authorizedRole;
    // Restricting a user who has signed in would revoke the group's first invites (P8), so the sign-in comes last.
    if (isRoleSet) operations.push({ kind: 'role', user, role });
    if (removedAt !== null) operations.push({ kind: 'remove', user });
    else if (isRoleSet && authorizedRole !== null) {
      operations.push({ kind: 'sign-in', user, role: authorizedRole, name: '', device: null });
    }
  }
  return operations.map((operation) => encodeOperation(operation));
}
