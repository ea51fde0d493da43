/**
 * The animated parts of the ring: messages in flight and election timers. They are drawn on a canvas, because they
 * change on every frame.
 */
import type { NodeId } from 'flotilla';
import { type ReactElement, useRef } from 'react';
import type { Picture } from '../../toolkit/trace/picture.ts';
import type { FlightRecord } from '../../toolkit/trace/records.ts';
import { badgePlaceOf, badgeRadius, type Box, fitted, nodeRadius, type Place } from './geometry.ts';
import { styleOf } from './names.ts';
import { colourTerm, type Notation } from './notation.ts';
import { cleared, type Palette, paletteOf } from './palette.ts';
import { useDrawing } from './use-drawing.ts';

/** Messages start and end this far from a member's centre, where those of a broadcast do not cover each other. */
const launchRadius = nodeRadius + 14;
const signSize = 18;

const radiusOf = ({ flight }: MovingMessage): number => (flight.msg.kind.startsWith('Heartbeat') ? 12 : 17);

/** A message at a moment. */
export interface MovingMessage extends Place {
  readonly flight: FlightRecord;
}

/** The messages that are shown, those on top last. */
export function messagesAt(
  flights: readonly FlightRecord[],
  time: number,
  places: ReadonlyMap<NodeId, Place>,
): readonly MovingMessage[] {
  return flights.flatMap((flight) => {
    const { msg, sent, due } = flight;
    const from = places.get(msg.from);
    const to = places.get(msg.to);
    if (styleOf(msg) === null || from === undefined || to === undefined) return [];
    const share = Math.min(1, (time - sent) / Math.max(1, due - sent));
    const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const gap = Math.min(launchRadius, length / 2);
    const way = (gap + (length - 2 * gap) * share) / length;
    // To the right of its way, so that question and answer pass each other.
    const sideX = (-(to.y - from.y) / length) * 12;
    const sideY = ((to.x - from.x) / length) * 12;
    return { flight, x: from.x + (to.x - from.x) * way + sideX, y: from.y + (to.y - from.y) * way + sideY };
  });
}

interface MotionProps {
  readonly picture: Picture;
  readonly time: number;
  /** Milliseconds of the longest election timeout. */
  readonly longestTimeoutMs: number;
  readonly tickMs: number;
  readonly messages: readonly MovingMessage[];
  /** The id of the flight that is looked at. */
  readonly chosen: number | null;
  readonly places: ReadonlyMap<NodeId, Place>;
  readonly box: Box;
  readonly notation: Notation;
}

export function Motion(props: MotionProps): ReactElement {
  const canvas = useRef<HTMLCanvasElement>(null);
  useDrawing(canvas, () => {
    const element = canvas.current;
    const context = element === null ? null : cleared(element);
    if (element === null || context === null) return;
    const { x, y, scale } = fitted(props.box, { width: element.clientWidth, height: element.clientHeight });
    context.translate(x, y);
    context.scale(scale, scale);
    const palette = paletteOf(element);
    if (props.notation.has('timers')) drawTimers(context, props, palette);
    for (const message of props.messages) drawMessage(context, message, props, palette);
    drawSigns(context, props, palette);
  });
  const { length } = props.messages;
  return <canvas ref={canvas} role="img" aria-label={`${length} messages in flight`} />;
}

/** An arc around each member that waits for a leader: what is left of its time. */
function drawTimers(
  context: CanvasRenderingContext2D,
  { picture, places, time, tickMs, longestTimeoutMs, notation }: MotionProps,
  palette: Palette,
): void {
  context.strokeStyle = palette.quiet;
  context.lineWidth = 5.5;
  context.lineCap = 'round';
  const top = -Math.PI / 2;
  for (const { id, timer, condition } of picture.members.values()) {
    const place = places.get(id);
    if (timer === null || condition !== 'running' || place === undefined) continue;
    const share = Math.min(1, (timer.ticks * tickMs - (time - timer.at)) / longestTimeoutMs);
    if (share <= 0) continue;
    context.beginPath();
    context.arc(place.x, place.y, nodeRadius + 8, top, top + 2 * Math.PI * share);
    context.stroke();
    if (!notation.has('terms')) continue;
    // The badge of the term stands before it.
    context.globalCompositeOperation = 'destination-out';
    context.beginPath();
    const badge = badgePlaceOf(place);
    context.arc(place.x + badge.x, place.y + badge.y, badgeRadius, 0, 2 * Math.PI);
    context.fill();
    context.globalCompositeOperation = 'source-over';
  }
}

function drawMessage(
  context: CanvasRenderingContext2D,
  message: MovingMessage,
  { time, chosen, notation }: MotionProps,
  palette: Palette,
): void {
  const { flight, x, y } = message;
  const { id, msg } = flight;
  const look = styleOf(msg);
  if (look === null) return;
  const isQuestion = look.form === 'question';
  const colour = look.form === 'no' ? palette.bad : palette.term(colourTerm(notation, msg.term ?? 0));
  const isChosen = chosen === id;
  context.globalAlpha = opacityOf(flight, time);
  context.beginPath();
  context.arc(x, y, radiusOf(message), 0, 2 * Math.PI);
  context.fillStyle = isQuestion ? colour : palette.card;
  context.fill();
  context.lineWidth = isChosen ? 5 : isQuestion ? 2 : 3;
  context.strokeStyle = isChosen ? palette.sea : isQuestion ? palette.card : colour;
  context.stroke();
  context.globalAlpha = 1;
}

/** A message fades until it is lost. */
function opacityOf({ sent, lost }: FlightRecord, time: number): number {
  return lost === null ? 1 : Math.max(0.15, (lost - time) / Math.max(1, lost - sent));
}

/** Draws the sign of each message that no later message covers. */
function drawSigns(context: CanvasRenderingContext2D, { messages, time }: MotionProps, palette: Palette): void {
  context.font = `700 ${signSize}px system-ui, sans-serif`;
  context.textAlign = 'center';
  for (const [i, message] of messages.entries()) {
    const { flight, x, y } = message;
    const look = styleOf(flight.msg);
    const covers = (other: MovingMessage, place: number): boolean =>
      place > i && Math.hypot(other.x - x, other.y - y) < radiusOf(other) + 0.4 * radiusOf(message);
    if (look === null || messages.some(covers)) continue;
    context.globalAlpha = opacityOf(flight, time);
    context.fillStyle = look.form === 'question' ? palette['on-term'] : palette.ink;
    context.fillText(look.sign, x, y + signSize / 3, 1.4 * radiusOf(message));
  }
  context.globalAlpha = 1;
}
