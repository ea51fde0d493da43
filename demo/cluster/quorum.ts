/** Determines from a picture whether a real cluster can commit. */
import type { NodeId } from 'flotilla';
import { pathOf, type Picture } from '../../toolkit/trace/picture.ts';
import { bestInformed } from '../view/geometry.ts';

export interface MissingQuorum {
  readonly voters: readonly NodeId[];
  readonly absent: readonly NodeId[];
}

/** Returns the voters of which too few are running; null if enough are, or if the voters are not known yet. */
export function missingQuorum(picture: Picture): MissingQuorum | null {
  return shortfall(picture, (id) => isRunning(picture, id));
}

/** Returns whether enough voters are running, but cut links keep every one of them from reaching a majority. */
export function isPartitioned(picture: Picture): boolean {
  if (picture.links.size === 0 || missingQuorum(picture) !== null) return false;
  const reaches = (from: NodeId, to: NodeId): boolean =>
    isRunning(picture, from) && isRunning(picture, to) && picture.links.get(pathOf(from, to))?.isCut !== true;
  const { voters = [] } = bestInformed(picture) ?? {};
  return voters.length > 0 && voters.every((from) => shortfall(picture, (to) => reaches(from, to)) !== null);
}

const isRunning = ({ members }: Picture, id: NodeId): boolean => members.get(id)?.condition === 'running';

function shortfall(picture: Picture, isPresent: (id: NodeId) => boolean): MissingQuorum | null {
  const { voters = [], outgoing = [] } = bestInformed(picture) ?? {};
  const hasLeader = voters.some((id) => isPresent(id) && picture.members.get(id)?.role === 'leader');
  // The leader of two voters commits alone (W1).
  if (voters.length === 2 && outgoing.length === 0 && hasLeader) return null;
  const short = [voters, outgoing].find((half) => half.length > 0 && 2 * half.filter(isPresent).length <= half.length);
  return short === undefined ? null : { voters: short, absent: short.filter((id) => !isPresent(id)) };
}
