/** The cluster as a ring: the leader, the votes, the state of the links, and the messages in flight. */
import type { NodeId } from 'flotilla';
import { type KeyboardEvent, memo, type MouseEvent, type ReactElement, useContext, useMemo } from 'react';
import { lastOf, type MemberPicture, pathOf, type Picture } from '../../toolkit/trace/picture.ts';
import type { FlightRecord } from '../../toolkit/trace/records.ts';
import type { ClientRequest } from './client-requests.ts';
import { Clients, withClientRow } from './clients.tsx';
import {
  badgePlaceOf,
  bestInformed,
  boxAround,
  fitted,
  isLabelAbove,
  nodeRadius,
  outline,
  type Place,
  placesOf,
} from './geometry.ts';
import { Motion, messagesAt } from './motion.tsx';
import { initialsOf, letterOf, plainName, preCandidateMeaning, standing, termClass, unreachable } from './names.ts';
import { colourClass, NotationContext, showsMessage } from './notation.ts';
import { TermBadge } from './term-badge.tsx';

/** What is looked at more closely. */
export type Selection =
  | { readonly kind: 'member'; readonly id: NodeId }
  | { readonly kind: 'message'; readonly id: number }
  | { readonly kind: 'link'; readonly between: readonly [NodeId, NodeId] }
  | { readonly kind: 'entry'; readonly index: number; readonly term: number }
  | null;

export interface RingProps {
  readonly picture: Picture;
  readonly flights: readonly FlightRecord[];
  readonly time: number;
  /** Milliseconds of the longest election timeout. */
  readonly longestTimeoutMs: number;
  readonly tickMs: number;
  readonly selection: Selection;
  readonly onSelect: (selection: Selection) => void;
  /** The name of each link's transport, by `pathOf`. Simulated links have none. */
  readonly transports?: ReadonlyMap<string, string>;
  /** The requests of the clients. If omitted, no client is drawn. */
  readonly requests?: readonly ClientRequest[] | undefined;
  /** Called for a link that was hit. */
  readonly onLink?: (one: NodeId, other: NodeId) => void;
}

/** Of so many members, only links that are not as usual are drawn: nobody could tell the others apart. */
const mostWholeLinks = 12;
/** Among more members the names of the transports would overlap, so only the tooltips of the links have them. */
const mostLabelledLinks = 3;

/** A message is hit this close to its middle. */
const fingerRadius = 19;

export function Ring({
  picture,
  flights,
  time,
  longestTimeoutMs,
  tickMs,
  selection,
  onSelect,
  transports,
  requests,
  onLink,
}: RingProps): ReactElement {
  const places = useMemo(() => placesOf(picture), [picture]);
  const notation = useContext(NotationContext);
  const box = requests === undefined ? boxAround(places) : withClientRow(boxAround(places));
  const shownFlights = flights.filter(
    ({ id, msg }) => showsMessage(notation, msg) || (selection?.kind === 'message' && selection.id === id),
  );
  const messages = messagesAt(shownFlights, time, places);
  const chosen = selection?.kind === 'member' ? selection.id : null;

  /** Messages are over everything else. */
  const messageUnder = ({ currentTarget, clientX, clientY }: MouseEvent<HTMLElement>): FlightRecord | undefined => {
    const element = currentTarget.getBoundingClientRect();
    const origin = fitted(box, element);
    const x = (clientX - element.left - origin.x) / origin.scale;
    const y = (clientY - element.top - origin.y) / origin.scale;
    return messages.findLast((message) => Math.hypot(message.x - x, message.y - y) < fingerRadius)?.flight;
  };
  return (
    <div
      className="ring"
      onClickCapture={(event) => {
        const flight = messageUnder(event);
        if (flight === undefined) return;
        event.stopPropagation();
        onSelect({ kind: 'message', id: flight.id });
      }}
      onPointerMove={(event) => {
        event.currentTarget.classList.toggle('at-message', messageUnder(event) !== undefined);
      }}
    >
      <svg
        viewBox={`${box.left} ${box.top} ${box.width} ${box.height}`}
        role="group"
        aria-label="Members and their links"
      >
        <Links {...{ picture, places, transports, onLink }} />
        {notation.has('quorum') && <Quorum picture={picture} places={places} />}
        {requests !== undefined && <Clients {...{ requests, picture, places, box }} />}
        {[...picture.members.values()].map((member) => (
          <Member
            key={member.id}
            member={member}
            x={places.get(member.id)?.x ?? 0}
            y={places.get(member.id)?.y ?? 0}
            isSelected={chosen === member.id}
            onSelect={onSelect}
          />
        ))}
      </svg>
      <Motion
        {...{ picture, time, longestTimeoutMs, tickMs, messages, places, box, notation }}
        chosen={selection?.kind === 'message' ? selection.id : null}
      />
    </div>
  );
}

function Links({
  picture: { links },
  places,
  transports,
  onLink,
}: {
  readonly picture: Picture;
  readonly places: ReadonlyMap<NodeId, Place>;
  readonly transports: RingProps['transports'];
  readonly onLink: RingProps['onLink'];
}): ReactElement {
  const all = [...places];
  const isCrowd = all.length > mostWholeLinks;
  return (
    <g className="links" aria-hidden="true">
      {all.flatMap(([one, from], i) =>
        (isCrowd && links.size === 0 ? [] : all.slice(i + 1)).map(([other, to]) => {
          const ways = [links.get(pathOf(one, other)), links.get(pathOf(other, one))];
          if (isCrowd && ways.every((way) => way === undefined)) return null;
          const line = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
          return (
            <Link
              key={`${one} ${other}`}
              {...{ one, other, ...line, onLink }}
              transport={transports?.get(pathOf(one, other))}
              isLabelled={all.length <= mostLabelledLinks}
              cutWays={ways.filter((way) => way?.isCut).length}
              ms={Math.max(...ways.map((way) => way?.ms ?? 0))}
              loss={Math.max(...ways.map((way) => way?.loss ?? 0))}
            />
          );
        }),
      )}
    </g>
  );
}

const Link = memo(function Link({
  one,
  other,
  cutWays,
  ms,
  loss,
  transport,
  isLabelled,
  onLink,
  ...line
}: {
  readonly one: NodeId;
  readonly other: NodeId;
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
  /** In how many of the two directions nothing comes through. */
  readonly cutWays: number;
  /** Milliseconds that a message takes in the slower direction; 0: as many as usual. */
  readonly ms: number;
  /** The message loss rate in the worse direction, in percent. */
  readonly loss: number;
  readonly transport: string | undefined;
  readonly isLabelled: boolean;
  readonly onLink: RingProps['onLink'];
}): ReactElement {
  const slow = ms > 0 ? `${ms} ms` : '';
  const lossy = loss > 0 ? `${loss} % lost` : '';
  return (
    <g className={['whole', 'half-cut', 'cut'][cutWays]} onClick={() => onLink?.(one, other)}>
      <line {...line} className="link" />
      <line {...line} className="reach">
        <title>{`The ${transport === undefined ? '' : `${transport} `}link between ${letterOf(one)} and ${letterOf(other)}`}</title>
      </line>
      {isLabelled && cutWays === 0 && transport !== undefined && (
        <text className="transport" transform={alongside(line)} y={5}>
          {transport}
        </text>
      )}
      {cutWays < 2 && slow + lossy !== '' && (
        <text transform={alongside(line)} y={-7}>
          {[slow, lossy].filter((text) => text !== '').join(', ')}
        </text>
      )}
    </g>
  );
});

/** For a text over the middle of a line, so that it can be read from left to right. */
function alongside({ x1, y1, x2, y2 }: Readonly<Record<'x1' | 'y1' | 'x2' | 'y2', number>>): string {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  const readable = Math.cos(angle) < 0 ? angle + Math.PI : angle;
  return `translate(${(x1 + x2) / 2} ${(y1 + y2) / 2}) rotate(${(readable * 180) / Math.PI})`;
}

/** The members that a decision rests on: they have the newest entry, or have voted for a candidate. */
function agreeing(picture: Picture): { readonly by: MemberPicture; readonly members: readonly NodeId[] } | null {
  const running = [...picture.members.values()].filter(({ condition }) => condition === 'running');
  const newest = (one: MemberPicture, other: MemberPicture): number => other.term - one.term;
  const candidate = running.filter(({ role }) => role === 'candidate').sort(newest)[0];
  const leader = running.filter(({ role }) => role === 'leader').sort(newest)[0];
  if (candidate !== undefined && candidate.term > (leader?.term ?? 0))
    return { by: candidate, members: candidate.votes };
  if (leader === undefined) return null;
  const last = lastOf(leader.log);
  const members = [...leader.progress].flatMap(([id, { match }]) => (match === last ? [id] : []));
  return { by: leader, members };
}

function Quorum({
  picture,
  places,
}: {
  readonly picture: Picture;
  readonly places: ReadonlyMap<NodeId, Place>;
}): ReactElement | null {
  const found = agreeing(picture);
  const { voters = [], outgoing = [] } = bestInformed(picture) ?? {};
  if (found === null) return null;
  const halves = outgoing.length === 0 ? [voters] : [voters, outgoing];
  return (
    <g className={`quorum ${termClass(found.by.term)}`} aria-hidden="true">
      {halves.map((half, i) => {
        const members = found.members.filter((id) => half.includes(id));
        const isEnough = 2 * members.length > half.length;
        const at = members.flatMap((id) => places.get(id) ?? []);
        if (at.length === 0) return null;
        return <path key={i} d={outline(at)} className={`${isEnough ? 'enough' : 'too-few'} half-${i}`} />;
      })}
    </g>
  );
}

const Member = memo(function Member({
  member,
  x,
  y,
  isSelected,
  onSelect,
}: {
  readonly member: MemberPicture;
  readonly x: number;
  readonly y: number;
  readonly isSelected: boolean;
  readonly onSelect: RingProps['onSelect'];
}): ReactElement {
  const { id, term, condition } = member;
  const notation = useContext(NotationContext);
  const role = notation.has('roles') ? member.role : 'server';
  const troubles = member.troubles.filter((trouble) => trouble !== unreachable);
  const select = (): void => {
    onSelect({ kind: 'member', id });
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    select();
  };
  const what = role === 'server' && condition === 'running' ? 'Server' : standing(member);
  const name = letterOf(id);
  const initials = initialsOf(id);
  // Beside a name there is room for what is unusual. Next to each other, labels with "Unreachable" would overlap.
  const isNameEnough = (condition === 'running' && role === 'follower') || member.troubles.includes(unreachable);
  const showsName = initials !== plainName(id);
  const showsStanding = !showsName || !isNameEnough;
  const shown = showsStanding ? [what, ...troubles] : troubles;
  // The accessible name contains the caption word for word, so that a user of voice control can read it out.
  const facts = [...shown, ...(showsStanding ? [] : [what]), ...(notation.has('terms') ? [`term ${term}`] : [])];
  return (
    <g
      className={`member ${condition} ${role} ${colourClass(notation, term)}`}
      transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
      data-member={id.replaceAll(/[\u2068\u2069]/g, '')}
      data-role={condition === 'running' ? role : condition}
      onClick={select}
    >
      {role === 'pre-candidate' && condition === 'running' && <title>{preCandidateMeaning}</title>}
      <g
        role="button"
        tabIndex={0}
        aria-pressed={isSelected}
        aria-label={`${name}: ${facts.join(', ')}`}
        onKeyDown={onKeyDown}
      >
        {isSelected && <circle r={nodeRadius + 18} className="selected" />}
        <circle r={nodeRadius + 8} className={notation.has('timers') ? 'timer-rail' : 'timer-rail unused'} />
        <circle r={nodeRadius} className="body" />
        <text className="standing" y={isLabelAbove({ x, y }) ? -nodeRadius - 23 : nodeRadius + 35}>
          {(showsName ? [name, ...shown] : shown).join(', ')}
        </text>
      </g>
      <g aria-hidden="true">
        <text className="letter" y={role === 'leader' ? 20 : 13}>
          {initials}
        </text>
        {role === 'leader' && condition !== 'gone' && (
          <path className="crown" d="M-13 -14 l-3 -13 l9 6 l7 -10 l7 10 l9 -6 l-3 13z" />
        )}
        {notation.has('terms') && <TermBadge term={term} {...badgePlaceOf({ x, y })} />}
      </g>
    </g>
  );
});
