/** The operator's commands of `flotilla serve`, which run in the server or, if none is running, in the command. */
import type { RestoreResult } from '../hosting/procedures/restore.ts';
import type { ServerGroupInfo, Operations } from '../namespaces/operations.ts';

export type AdminRequest = { readonly name?: string } & (
  | { readonly list: 'table' | 'json' }
  | { readonly delete: string }
  | { readonly recover: string }
  | { readonly restore: string }
);

export async function runAdminRequest(operations: Operations, request: AdminRequest): Promise<RestoreResult> {
  const { name } = request;
  const named = name === undefined ? {} : { name };
  const done = (report: string): RestoreResult => ({ report, isComplete: true });
  if ('restore' in request) return operations.restore({ path: request.restore, ...named });
  if ('recover' in request) return done(await operations.recover({ id: request.recover, ...named }));
  if ('delete' in request) {
    const target = name === undefined ? await operations.resolveTarget(request.delete) : { name, id: request.delete };
    return done((await operations.delete(target)).report);
  }
  const groups = (await operations.groups()).filter((group) => group.name === (name ?? group.name));
  return done(request.list === 'json' ? JSON.stringify(groups) : tableOf(groups));
}

function tableOf(groups: readonly ServerGroupInfo[]): string {
  const rows = groups.map(({ name, id, status, usedAt }) => [
    name === '' ? '(empty)' : name,
    id,
    status,
    usedAt === null ? '-' : new Date(usedAt).toISOString().replace(/\.\d+/, ''),
  ]);
  const head = ['NAME', 'GROUP', 'STATUS', 'LAST USED'];
  const widths = head.map((title, i) => rows.reduce((most, row) => Math.max(most, row[i]?.length ?? 0), title.length));
  const format = (row: readonly string[]): string => row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join('  ');
  return [head, ...rows].map((row) => format(row).trimEnd()).join('\n');
}
