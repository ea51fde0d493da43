/** For `Cluster.untilConverged`: decides when members will never agree, and explains why they differ. */
import type { RaftError } from '../../src/errors.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import { type Difference, firstDifference, formatSides } from './difference.ts';

/** One member at the end of a failed wait. */
export interface MemberReport {
  readonly name: string;
  readonly status: GroupStatus;
  readonly state: unknown;
}

/** A page sends only these fields of an error. */
export type Halt = Pick<RaftError, 'code' | 'message'>;

/** How long a member must stay halted before a wait fails, in milliseconds. The application may reload it meanwhile. */
export const reloadGraceMs = 2000;

/** Returns why a member no longer applies commands, or null if it does. */
export function haltOf({ member }: GroupStatus): Halt | null {
  return member.stopped ?? member.halted;
}

/** Returns a member's phase for reports, such as `running` or `halted with DIVERGED`. */
export function describePhase(status: GroupStatus): string {
  const halt = haltOf(status);
  if (halt === null) return status.phase;
  return `${status.phase === 'stopped' ? 'stopped' : 'halted'} with ${halt.code}`;
}

/** Returns the halts that keep these members from agreeing, and that only a reload ends. */
export function lastingHalts(statuses: readonly GroupStatus[]): readonly Halt[] {
  const committed = Math.max(...statuses.map(({ member }) => member.commit));
  return statuses.flatMap((status) => {
    const halt = haltOf(status);
    if (halt === null) return [];
    const isBehind = status.member.applied < committed;
    return (status.phase === 'stopped' ? isBehind : needsReload(halt)) ? [halt] : [];
  });
}

function needsReload({ code, message }: Halt): boolean {
  // After its first comparison, a member repairs itself from a snapshot. Only the message tells the two cases apart.
  if (code === 'DIVERGED') return message.includes('then reload the page');
  return code === 'UPGRADE_REQUIRED' || code === 'MACHINE_EXHAUSTED';
}

/** Returns paragraphs with the members' halts, and with the first difference between their states and its cause. */
export function explainDisagreement(members: readonly MemberReport[]): readonly string[] {
  const halts = members.flatMap(({ name, status }) => {
    const halt = haltOf(status);
    return halt === null ? [] : [`${name} has ${describePhase(status)}: ${halt.message}`];
  });
  return [halts.join('\n'), explainDifference(members)].filter((paragraph) => paragraph !== '');
}

/** Returns the index that a member's state reflects. After a divergence, `applied` advances but the state does not. */
function stateIndexOf({ status }: MemberReport): number {
  const halt = haltOf(status);
  const entry = halt?.code === 'DIVERGED' ? /at entry (\d+)/.exec(halt.message)?.[1] : undefined;
  return entry === undefined ? status.member.applied : Number(entry);
}

function explainDifference(members: readonly MemberReport[]): string {
  const pairs = members.flatMap((one, i) => members.slice(i + 1).map((other) => [one, other] as const));
  const hasDiverged = ({ status }: MemberReport): boolean => haltOf(status)?.code === 'DIVERGED';
  // A member that only lags behind has another state too, so prefer two states of the same index.
  const atSameIndex = pairs.filter(([one, other]) => stateIndexOf(one) === stateIndexOf(other));
  const withDiverged = pairs.filter((pair) => pair.some(hasDiverged));
  for (const [one, other] of [...atSameIndex, ...withDiverged]) {
    const difference = firstDifference(one.state, other.state);
    if (difference === null) continue;
    const isSameIndex = stateIndexOf(one) === stateIndexOf(other);
    const [oneText, otherText] = formatSides(difference);
    return [
      `The first difference is at state${difference.path}:`,
      `  ${one.name} after entry ${stateIndexOf(one)}: ${oneText}`,
      `  ${other.name} after entry ${stateIndexOf(other)}: ${otherText}`,
      ...(isSameIndex
        ? []
        : ['A halted member keeps its last state, so later commands may have caused this difference.']),
      `Likely cause: ${likelyCause(one, other, difference)}`,
    ].join('\n');
  }
  return '';
}

function likelyCause(one: MemberReport, other: MemberReport, difference: Difference): string {
  const versions = [one, other].map(({ status }) => machineVersionOf(status));
  if (!versions.includes(undefined) && versions[0] !== versions[1]) {
    return `${one.name} and ${other.name} have versions ${versions.join(' and ')} of the machine. Reload the older one.`;
  }
  const values = [difference.one, difference.other];
  const advice = '`checkMachine` finds the command.';
  if (values.every(isTime)) {
    return `the reducer reads the clock, as with \`Date.now()\`. Use \`context.time\` or \`context.wallTime\`. ${advice}`;
  }
  const causes = '`Date.now()`, `Math.random()`, `crypto.randomUUID()` or a variable outside its state';
  return `the reducer is not deterministic: it uses ${causes}. Use \`context.time\` and \`context.random\`. ${advice}`;
}

function machineVersionOf({ member }: GroupStatus): number | undefined {
  return member.members.find(({ id }) => id === member.id)?.machineVersion ?? undefined;
}

/** Returns whether a value is a date, an ISO timestamp, or the milliseconds of a time between 2001 and 2286. */
function isTime(value: unknown): boolean {
  if (typeof value === 'number') return value >= 1e12 && value < 1e13;
  return value instanceof Date || (typeof value === 'string' && /^\d{4}-\d\d-\d\dT\d\d:/.test(value));
}
