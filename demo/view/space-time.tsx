/** The run as a space-time diagram: a lane per member, a line per message, and a bar per client operation. */
import { scaleLinear } from 'd3-scale';
import type { NodeId } from 'flotilla';
import { type PointerEvent, type ReactElement, useRef } from 'react';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { FlightRecord, OperationRecord } from '../../toolkit/trace/records.ts';
import { CanvasLabels } from './canvas-labels.ts';
import type { LinkTrouble } from './link-troubles.ts';
import { letterOf, styleOf, plainName } from './names.ts';
import { cleared, leastTypeSize, type Palette, paletteOf, typeSize } from './palette.ts';
import type { Selection } from './ring.tsx';
import type { RoleInterval, Timeline } from './timeline.ts';
import { useDrawing } from './use-drawing.ts';

interface SpaceTimeProps {
  readonly recording: Recording;
  readonly timeline: Timeline;
  /** Those that have a lane; all of them by default. */
  readonly members?: ReadonlyMap<NodeId, unknown>;
  readonly time: number;
  /** Milliseconds that are shown. */
  readonly span: number;
  readonly hidesHeartbeats: boolean;
  readonly selection: Selection;
  readonly onSeek: (time: number) => void;
}

/** In multiples of the size of the page's type. The lanes share the height that there is. */
const laneHeight = { least: 1.15, most: 3.2 };
const margin = { top: 1.35, bottom: 0.3 };

/** Room for the names of the lanes: a quarter of the width at most, where long names are written more narrowly. */
function leftMargin(lanes: readonly NodeId[], width: number): number {
  const longest = Math.max(1, ...lanes.map((id) => plainName(id).length));
  return Math.min(Math.max(90, width / 4), typeSize() * (1.1 + 0.6 * longest));
}

/** Whether a message carries the entry that is followed. */
function carries({ msg }: FlightRecord, selection: Selection): boolean {
  if (selection?.kind === 'message') return false;
  if (selection?.kind !== 'entry') return false;
  const { prevIndex, count, ackIndex } = msg as {
    readonly prevIndex?: number;
    readonly count?: number;
    readonly ackIndex?: number;
  };
  const { index } = selection;
  if (prevIndex !== undefined && count !== undefined) return prevIndex < index && index <= prevIndex + count;
  return ackIndex === index;
}

export function SpaceTime(props: SpaceTimeProps): ReactElement {
  const { recording, timeline, members, time, span, onSeek } = props;
  const canvas = useRef<HTMLCanvasElement>(null);
  const lanes = [...timeline.intervals.keys()].filter((id) => members?.has(id) !== false);
  // What has come last stands near the right edge.
  const to = Math.max(span, time + span * 0.04);
  const from = to - span;

  useDrawing(canvas, () => {
    const element = canvas.current;
    const context = element === null ? null : cleared(element);
    if (element === null || context === null) return;
    const { clientWidth: width, clientHeight: height } = element;
    const palette = paletteOf(element);
    const labels = new CanvasLabels(context, { width, leastSize: leastTypeSize(), background: palette.card });
    paint(context, { ...props, lanes, width, height, from, to, rem: typeSize(), palette, labels });
    labels.draw();
  });

  const seek = (event: PointerEvent<HTMLCanvasElement>): void => {
    if (event.type === 'pointermove' && event.buttons === 0) return;
    const { left, width } = event.currentTarget.getBoundingClientRect();
    const edge = leftMargin(lanes, width);
    onSeek(from + ((event.clientX - left - edge) / (width - edge)) * span);
  };
  return (
    <canvas
      ref={canvas}
      className="space-time"
      style={{ minHeight: `${margin.top + lanes.length * laneHeight.least + margin.bottom}rem` }}
      role="img"
      aria-label={`Messages among ${lanes.length} members, from ${(Math.max(0, from) / 1000).toFixed(1)} to ${(Math.min(to, recording.end) / 1000).toFixed(1)} seconds`}
      onPointerDown={seek}
      onPointerMove={seek}
    />
  );
}

interface Scene extends SpaceTimeProps {
  readonly lanes: readonly NodeId[];
  readonly width: number;
  readonly height: number;
  /** Pixels of the page's type. */
  readonly rem: number;
  readonly from: number;
  readonly to: number;
  readonly palette: Palette;
  readonly labels: CanvasLabels;
}

function paint(context: CanvasRenderingContext2D, scene: Scene): void {
  const { recording, timeline, lanes, width, height, rem, from, to, time, palette, hidesHeartbeats, selection } = scene;
  const { labels } = scene;
  const top = margin.top * rem;
  const lane = Math.min(laneHeight.most * rem, (height - top - margin.bottom * rem) / Math.max(1, lanes.length));
  const bottom = top + lanes.length * lane;
  const edge = leftMargin(lanes, width);
  const x = scaleLinear([from, to], [edge, width]);
  const heights = new Map(lanes.map((id, i) => [id, top + (i + 0.5) * lane]));
  const y = (id: NodeId): number => heights.get(id) ?? 0;

  context.strokeStyle = palette.line;
  context.lineWidth = 1;
  const ticks = x.ticks(Math.max(2, width / rem / 7)).filter((tick) => tick >= 0 && x(tick) <= width - rem);
  for (const tick of ticks) line(context, x(tick), top - 0.25 * rem, x(tick), bottom);

  for (const flight of recording.flights(from, Math.min(to, time))) {
    const isHeartbeat = flight.msg.kind.startsWith('Heartbeat');
    const look = styleOf(flight.msg);
    if (look === null || (hidesHeartbeats && isHeartbeat)) continue;
    if (!heights.has(flight.msg.from) || !heights.has(flight.msg.to)) continue;
    const isFollowed = carries(flight, selection);
    const isChosen = selection?.kind === 'message' && selection.id === flight.id;
    context.globalAlpha = isFollowed || isChosen ? 1 : isHeartbeat ? 0.22 : selection?.kind === 'entry' ? 0.25 : 0.7;
    context.lineWidth = isFollowed || isChosen ? 2.5 : 1;
    context.strokeStyle = look.form === 'no' ? palette.bad : palette.term(flight.msg.term ?? 0);
    drawFlight(context, flight, Math.min(time, to), x, y);
  }
  context.globalAlpha = 1;

  for (const id of lanes) {
    context.textAlign = 'left';
    context.fillStyle = palette.ink;
    context.textBaseline = 'middle';
    context.font = `600 ${labels.fontOf(0.9 * rem)}`;
    context.fillText(letterOf(id), 0.3 * rem, y(id), edge - 0.6 * rem);
    drawLane(context, timeline.intervals.get(id) ?? [], scene, x, y(id));
  }
  for (const operation of recording.operations) drawOperation(context, operation, scene, x, y(operation.node));
  for (const id of lanes) drawTroubles(context, timeline.troubles.get(id) ?? [], scene, x, y(id) + 0.7 * rem);
  // Last, because an earlier label wins where two would overlap.
  for (const tick of ticks) {
    const text = `${Number((tick / 1000).toFixed(2))} s`;
    labels.add({ text, x: x(tick), y: 0.55 * rem, size: 0.75 * rem, colour: palette.quiet, isCentred: true });
  }

  context.strokeStyle = palette.ink;
  context.lineWidth = 1.5;
  line(context, x(time), top - 0.35 * rem, x(time), bottom);
}

type Scale = (value: number) => number;

function line(context: CanvasRenderingContext2D, x1: number, y1: number, x2: number, y2: number): void {
  context.beginPath();
  context.moveTo(x1, y1);
  context.lineTo(x2, y2);
  context.stroke();
}

function drawFlight(
  context: CanvasRenderingContext2D,
  { msg, sent, due, lost }: FlightRecord,
  until: number,
  x: Scale,
  y: (id: NodeId) => number,
): void {
  const end = Math.min(until, lost ?? due);
  const share = (end - sent) / Math.max(1, due - sent);
  const y1 = y(msg.from);
  const y2 = y(msg.to);
  const endY = y1 + (y2 - y1) * share;
  line(context, x(sent), y1, x(end), endY);
  if (lost === null || lost > until) return;
  // A cross where it was lost.
  line(context, x(end) - 3, endY - 3, x(end) + 3, endY + 3);
  line(context, x(end) - 3, endY + 3, x(end) + 3, endY - 3);
}

/** Thick while it leads, thin while it follows, dashed while it is not there. */
function drawLane(
  context: CanvasRenderingContext2D,
  intervals: readonly RoleInterval[],
  { from, to, time, palette }: Scene,
  x: Scale,
  y: number,
): void {
  const end = Math.min(to, time);
  for (const [i, { from: begins, role, term, condition }] of intervals.entries()) {
    const ends = Math.min(end, intervals[i + 1]?.from ?? end);
    if (ends < from || begins > end) continue;
    const isHere = condition === 'running';
    context.strokeStyle = isHere ? palette.term(term) : palette.quiet;
    context.lineWidth = !isHere ? 1 : role === 'leader' ? 8 : role === 'follower' ? 2.5 : 5;
    context.setLineDash(isHere ? [] : [2, 4]);
    line(context, Math.max(x(from), x(begins)), y, x(ends), y);
  }
  context.setLineDash([]);
}

/** Under the lane, what is wrong with the links of the member, for as long as it is. */
function drawTroubles(
  context: CanvasRenderingContext2D,
  troubles: readonly LinkTrouble[],
  { from, to, time, palette, rem, labels }: Scene,
  x: Scale,
  y: number,
): void {
  const end = Math.min(to, time);
  const size = 0.68 * rem;
  for (const [i, { from: begins, text, isCut }] of troubles.entries()) {
    const ends = Math.min(end, troubles[i + 1]?.from ?? end);
    if (text === '' || ends < from || begins > end) continue;
    const start = Math.max(x(from), x(begins));
    const width = labels.widthOf(text, size);
    const colour = isCut ? palette.bad : palette.warn;
    // A short one has no room for words, unless nothing comes after it.
    const hasRoom = start + width < x(ends) || i === troubles.length - 1;
    const textWidth = hasRoom && labels.add({ text, x: start, y, size, colour }) ? width + 4 : 0;
    context.strokeStyle = colour;
    context.lineWidth = 2;
    if (start + textWidth < x(ends)) line(context, start + textWidth, y, x(ends), y);
  }
}

function drawOperation(
  context: CanvasRenderingContext2D,
  { invoked, returned, outcome, text }: OperationRecord,
  { from, to, time, palette, rem, labels }: Scene,
  x: Scale,
  y: number,
): void {
  const end = Math.min(time, returned ?? time);
  if (end < from || invoked > Math.min(to, time)) return;
  const isAnswered = returned !== null && returned <= time;
  context.strokeStyle = !isAnswered ? palette.quiet : outcome === 'done' ? palette.good : palette.bad;
  context.lineWidth = 3;
  const top = y - 0.45 * rem;
  line(context, Math.max(x(from), x(invoked)), top, x(end), top);
  if (invoked > from)
    labels.add({ text, x: x(invoked) + 2, y: top - 0.5 * rem, size: 0.72 * rem, colour: palette.ink });
}
