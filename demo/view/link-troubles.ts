/** Describes link faults in words, for the whole group and for one member. */
import type { NodeId } from 'flotilla';
import type { LinkRecord } from '../../toolkit/trace/records.ts';
import { letterOf } from './names.ts';

/** The links of a member were like this from a moment until the next. */
export interface LinkTrouble {
  readonly from: number;
  /** Empty while nothing is wrong. */
  readonly text: string;
  readonly isCut: boolean;
}

const lettersOf = (ids: readonly NodeId[]): string => ids.map(letterOf).join(' ');

/** What has changed in the links of a group, in a sentence. */
export function describeChange(before: readonly LinkRecord[], now: readonly LinkRecord[]): string {
  const cutsIn = (links: readonly LinkRecord[]): number => links.filter(({ isCut }) => isCut).length;
  if (now.length === 0) return 'All links work.';
  if (cutsIn(now) > cutsIn(before)) return 'Links are cut.';
  if (cutsIn(now) < cutsIn(before)) return 'Some links are healed.';
  const known = new Set(before.map((link) => JSON.stringify(link)));
  const changed = now.find((link) => !known.has(JSON.stringify(link)));
  if (changed === undefined) return 'A link is back to its normal latency and loss.';
  const { from, to, ms, loss } = changed;
  const takes = `takes ${ms === null ? 'the usual time' : `${ms} ms`}`;
  const lost = loss === 0 ? '' : `, and ${loss} % of messages are lost`;
  return `From ${letterOf(from)} to ${letterOf(to)}, a message ${takes}${lost}.`;
}

export function troubleOf(member: NodeId, links: readonly LinkRecord[], at: number): LinkTrouble {
  const cuts = links.filter(({ isCut }) => isCut);
  const cutOutbound = cuts.flatMap(({ from, to }) => (from === member ? to : []));
  const cutInbound = cuts.flatMap(({ from, to }) => (to === member ? from : []));
  const both = cutOutbound.filter((id) => cutInbound.includes(id));
  const texts = [
    ...(both.length > 0 ? [`cut from ${lettersOf(both)}`] : []),
    ...cutOutbound.flatMap((id) => (both.includes(id) ? [] : `cannot send to ${letterOf(id)}`)),
    ...cutInbound.flatMap((id) => (both.includes(id) ? [] : `cannot receive from ${letterOf(id)}`)),
    ...links.flatMap(({ from, to, ms, loss, isCut }) => {
      if (from !== member || isCut) return [];
      const slow = ms === null ? '' : `${ms} ms`;
      const lossy = loss === 0 ? '' : `${loss} % lost`;
      return `${[slow, lossy].filter((text) => text !== '').join(', ')} to ${letterOf(to)}`;
    }),
  ];
  return { from: at, text: texts.join('; '), isCut: cutInbound.length + cutOutbound.length > 0 };
}
