/** The layout of members: voters on a ring, and non-voters outside it. */
import type { NodeId } from 'flotilla';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';

export interface Place {
  readonly x: number;
  readonly y: number;
}

export const nodeRadius = 42;
export const badgeRadius = 22;
/** From the middle of a member to the middle of the next one, so that messages can be seen between them. */
const apart = 178;
/** A small group does not stand closer to its middle. */
const leastRadius = 132;
/** Between the ring and those outside of it, who stand in as many circles as it takes. */
const outerGap = 112;
/** n2 comes before n10. */
const { compare } = new Intl.Collator('en', { numeric: true });

/** Whether a member's label is above it. Labels face away from the centre, where the messages travel. */
export const isLabelAbove = ({ y }: Place): boolean => y < -1;

/** Returns the place of a member's term, relative to the member. It faces away from the centre too. */
export function badgePlaceOf({ x, y }: Place): Place {
  const offset = nodeRadius - 4;
  return { x: x < -1 ? -offset : offset, y: y > 1 ? offset : -offset };
}

/** The member that knows most: what it takes for the configuration is shown. */
export function bestInformed({ members }: Picture): MemberPicture | null {
  let best: MemberPicture | null = null;
  for (const member of members.values()) {
    const isNewer =
      best === null || member.commit > best.commit || (member.commit === best.commit && member.term > best.term);
    if (isNewer) best = member;
  }
  return best;
}

function around(count: number, radius: number, from = -Math.PI / 2): Place[] {
  return Array.from({ length: count }, (_, i) => {
    const angle = from + (2 * Math.PI * i) / count;
    return { x: radius * Math.cos(angle), y: radius * Math.sin(angle) };
  });
}

/** Of a circle on which so many have room, with this distance between two. */
const radiusFor = (count: number, distance: number): number =>
  count < 3 ? 0 : distance / 2 / Math.sin(Math.PI / count);

function outside(count: number, first: number): Place[] {
  const places: Place[] = [];
  for (let radius = first; places.length < count; radius += outerGap) {
    const room = Math.floor((2 * Math.PI * radius) / outerGap);
    // A few stand close to each other.
    places.push(...around(Math.min(room, Math.max(count - places.length, 8)), radius, -Math.PI / 4));
  }
  return places;
}

export function placesOf(picture: Picture): ReadonlyMap<NodeId, Place> {
  const { voters = [], outgoing = [] } = bestInformed(picture) ?? {};
  const ids = [...picture.members.keys()].sort(compare);
  // Before the first member has read its disk, the configuration is not known.
  const inRing = ids.filter((id) => voters.length === 0 || voters.includes(id) || outgoing.includes(id));
  const others = ids.filter((id) => !inRing.includes(id));
  const places = new Map<NodeId, Place>();
  const ringRadius = Math.max(leastRadius, radiusFor(inRing.length, apart));
  const ring = around(inRing.length, inRing.length === 1 ? 0 : ringRadius);
  const outer = outside(others.length, ringRadius + outerGap);
  for (const [i, id] of inRing.entries()) places.set(id, ring[i] ?? { x: 0, y: 0 });
  for (const [i, id] of others.entries()) places.set(id, outer[i] ?? { x: 0, y: 0 });
  return places;
}

/** The part of the drawing that is shown. */
export interface Box {
  readonly left: number;
  readonly top: number;
  readonly width: number;
  readonly height: number;
}

/** Around the middle of a member, for its outline, and for its label. */
const room = { outline: 70, label: 86, beside: 74 };
/** A single member does not fill the page. */
const leastSide = 360;

/** Where all members are. */
export function boxAround(places: ReadonlyMap<NodeId, Place>): Box {
  const all = places.size === 0 ? [{ x: 0, y: 0 }] : [...places.values()];
  const [left, width] = extentOf(all.flatMap(({ x }) => [x - room.beside, x + room.beside]));
  const [top, height] = extentOf(
    all.flatMap((place) =>
      isLabelAbove(place)
        ? [place.y - room.label, place.y + room.outline]
        : [place.y - room.outline, place.y + room.label],
    ),
  );
  return { left, top, width, height };
}

function extentOf(values: readonly number[]): readonly [start: number, length: number] {
  const least = Math.min(...values);
  const most = Math.max(...values);
  const length = Math.max(leastSide, most - least);
  return [(least + most - length) / 2, length];
}

/** How an element shows the whole box: the place of its origin, and how much larger everything is. */
export function fitted(
  { left, top, width, height }: Box,
  element: { readonly width: number; readonly height: number },
): Place & { readonly scale: number } {
  const scale = Math.min(element.width / width, element.height / height);
  return {
    x: element.width / 2 - (left + width / 2) * scale,
    y: element.height / 2 - (top + height / 2) * scale,
    scale,
  };
}

/** A line around some places, wide enough for the members on them when it is drawn with a thick stroke. */
export function outline(places: readonly Place[]): string {
  const centre = {
    x: places.reduce((sum, { x }) => sum + x, 0) / Math.max(1, places.length),
    y: places.reduce((sum, { y }) => sum + y, 0) / Math.max(1, places.length),
  };
  const sorted = places.toSorted(
    (a, b) => Math.atan2(a.y - centre.y, a.x - centre.x) - Math.atan2(b.y - centre.y, b.x - centre.x),
  );
  return `M${sorted.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join('L')}Z`;
}
