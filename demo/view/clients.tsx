/** The clients below the ring: a laptop for each, with its request, the response, and an arrow to its member. */
import type { NodeId } from 'flotilla';
import type { ReactElement } from 'react';
import type { Picture } from '../../toolkit/trace/picture.ts';
import type { ClientRequest } from './client-requests.ts';
import { type Box, isLabelAbove, nodeRadius, type Place } from './geometry.ts';
import { letterOf } from './names.ts';

const screen = { width: 144, height: 60 };
/** From the middle of one client to the middle of the next. */
const apart = 184;
/** The height of the row of clients, with their labels. */
const rowHeight = 102;
/** Above the members, and between their labels and the clients. */
const margin = 14;
/** From a single member down to its client, which centres the pair in the box. */
const belowSingle = 150;
/** An arrow ends this far from the middle of a member, outside its election timer. */
const arrowGap = nodeRadius + 14;
const labelHeight = 34;
/** Longer texts do not fit on the screen. */
const mostCharacters = 11;

/** Extends the box of the members by the row of clients. */
export const withClientRow = (box: Box): Box => ({
  ...box,
  top: box.top - margin,
  height: box.height + rowHeight + 2 * margin,
});

interface ClientsProps {
  /** If there is none, one idle client is drawn. */
  readonly requests: readonly ClientRequest[];
  readonly picture: Picture;
  readonly places: ReadonlyMap<NodeId, Place>;
  /** From `withClientRow`. */
  readonly box: Box;
}

export function Clients({ requests, picture, places, box }: ClientsProps): ReactElement | null {
  const y = places.size === 1 ? belowSingle : box.top + box.height - rowHeight;
  if (places.size === 0) return null;
  if (requests.length === 0) {
    return (
      <g className="ring-client idle" role="img" aria-label="Client: idle">
        <Laptop x={0} y={y} />
      </g>
    );
  }
  const xOf = ({ member }: ClientRequest): number => places.get(member)?.x ?? 0;
  const fromLeft = requests.toSorted((one, other) => xOf(one) - xOf(other));
  return (
    <>
      {fromLeft.map((request, i) => {
        const { member, text, status, response, isConnected } = request;
        const x = (i - (requests.length - 1) / 2) * apart;
        const target = picture.members.get(member)?.condition === 'gone' ? undefined : places.get(member);
        const label = `Client of ${letterOf(member)}: ${text}, ${response}`;
        return (
          <g key={member} className={`ring-client ${status}`} role="img" aria-label={label}>
            {isConnected && target !== undefined && <Arrow from={{ x: x / 3, y }} to={target} />}
            <Laptop x={x} y={y} request={request} />
          </g>
        );
      })}
    </>
  );
}

const shortened = (text: string): string =>
  text.length > mostCharacters ? `${text.slice(0, mostCharacters - 1)}…` : text;

function Laptop({ x, y, request }: Place & { readonly request?: ClientRequest }): ReactElement {
  return (
    <g transform={`translate(${x} ${y})`}>
      <rect x={-screen.width / 2} rx={8} {...screen} />
      <path className="keyboard" d={`M${-screen.width / 2 - 10} ${screen.height + 5}h${screen.width + 20}`} />
      {request !== undefined && (
        <text className="request" y={25}>
          {shortened(request.text)}
        </text>
      )}
      <text className="response" y={request === undefined ? 36 : 49}>
        {shortened(request?.response ?? 'idle')}
      </text>
      <text y={screen.height + 29}>Client</text>
    </g>
  );
}

/** Runs up the middle of the ring, between the members, and then turns towards its target. */
function Arrow({ from, to }: { readonly from: Place; readonly to: Place }): ReactElement {
  const side = Math.sign(Math.round(to.x));
  const below = { x: 0, y: to.y + arrowGap + (isLabelAbove(to) ? 0 : labelHeight) };
  const diagonal = arrowGap * Math.SQRT1_2;
  const tip = side === 0 ? below : { x: to.x - side * diagonal, y: to.y + diagonal };
  const bend = { x: side * 12, y: Math.min((from.y + tip.y) / 2, tip.y + 90) };
  const degrees = (Math.atan2(tip.y - bend.y, tip.x - bend.x) * 180) / Math.PI;
  return (
    <>
      <path className="arrow" d={`M${from.x} ${from.y}Q${bend.x} ${bend.y} ${tip.x} ${tip.y}`} />
      <path className="arrow-head" d="M4 0l-15 -8v16z" transform={`translate(${tip.x} ${tip.y}) rotate(${degrees})`} />
    </>
  );
}
