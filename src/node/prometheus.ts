/**
 * Exports group metrics in the Prometheus text format (0.0.4). A Prometheus client library is not used, because it
 * maintains its own counts and cannot import existing ones.
 */
import { orInvalid } from '../arguments.ts';
import type { FrameCounts, GroupMetrics, LaneCounts } from '../group/metrics.ts';
import type { HistogramReading } from '../member/member-metrics.ts';

/** The subset of `Group` that `prometheusText` reads. */
export interface MetricsSource {
  readonly id: string;
  readonly memberId: string;
  metrics(): GroupMetrics;
}

/** The `Content-Type` header to send with the output of `prometheusText`. */
export const prometheusContentType = 'text/plain; version=0.0.4; charset=utf-8';

type Labels = Readonly<Record<string, string | number>>;

interface Sample<Value> {
  readonly labels: Labels;
  readonly value: Value;
}

/** Extracts a metric's samples: a single one, or one per label value. */
type Samples<Value> = (metrics: GroupMetrics) => readonly Sample<Value>[];

type Metric<Value> = readonly [name: string, help: string, samples: Samples<Value>];

/** Creates one sample for each field of `values`, with the field's name as the value of `label`. */
function by<Key extends string, Value>(label: string, values: Readonly<Record<Key, Value>>): Sample<Value>[] {
  return Object.entries<Value>(values).map(([key, value]) => ({ labels: { [label]: key }, value }));
}

const byLane = ({ control, bulk }: LaneCounts, of: keyof FrameCounts): Sample<number>[] =>
  by('lane', { control: control[of], bulk: bulk[of] });

const one = <Value>(value: Value): Sample<Value>[] => [{ labels: {}, value }];

const counters: readonly Metric<number>[] = [
  [
    'proposals_total',
    'Commands proposed by this member, by outcome',
    ({ counters: { proposals } }) => {
      const { committed, rejected, notDone, unknown } = proposals;
      return by('outcome', { committed, rejected, 'not-done': notDone, unknown });
    },
  ],
  ['elections_total', 'Elections in which this member was a candidate', (of) => one(of.counters.elections)],
  ['leader_changes_total', 'Terms in which this member learned of a leader', (of) => one(of.counters.leaderChanges)],
  ['entries_appended_total', 'Entries written to the store of this member', (of) => one(of.counters.entriesAppended)],
  [
    'snapshots_total',
    'Snapshots taken by this member, or installed from another one',
    ({ counters: { snapshotsTaken: taken, snapshotsInstalled: installed } }) => by('kind', { taken, installed }),
  ],
  ['sent_frames_total', 'Frames sent, by lane', (of) => byLane(of.traffic.sent, 'frames')],
  ['sent_bytes_total', 'Bytes of the frames sent, by lane', (of) => byLane(of.traffic.sent, 'bytes')],
  ['received_frames_total', 'Frames received for the group, by lane', (of) => byLane(of.traffic.received, 'frames')],
  [
    'received_bytes_total',
    'Bytes of the frames received for the group, by lane',
    (of) => byLane(of.traffic.received, 'bytes'),
  ],
];

const gauges: readonly Metric<number>[] = [
  ['pending_commands', 'Commands proposed by this member that have no outcome yet', (of) => one(of.gauges.pending)],
  ['term', 'The term of this member', (of) => one(of.gauges.term)],
  ['commit_index', 'Last log index known to be committed', (of) => one(of.gauges.commitIndex)],
  ['applied_index', 'Last log index applied', (of) => one(of.gauges.appliedIndex)],
];

const histograms: readonly Metric<HistogramReading>[] = [
  ['commit_seconds', 'Command latency from the call to the result', (of) => one(of.histograms.commit)],
  [
    'commit_stage_seconds',
    'Command latency by stage',
    ({ histograms: { waiting, network, apply } }) => by('stage', { waiting, network, apply }),
  ],
  ['disk_write_seconds', 'Time until a write to the store was durable', (of) => one(of.histograms.disk)],
  ['encoding_seconds', 'Time to encode a frame', (of) => one(of.traffic.encoding)],
];

/**
 * Formats the metrics of groups in the Prometheus text format. Each series has the labels `group` and `member`;
 * durations are in seconds.
 * @param groups the groups to report, without duplicates
 * @throws RaftError INVALID_ARGUMENT
 */
export function prometheusText(groups: Iterable<MetricsSource>): string {
  return orInvalid(() => textOf(groups), 'groups must be a list of groups: ');
}

function textOf(groups: Iterable<MetricsSource>): string {
  const read = Array.from(groups, (group) => ({
    // Ids consist of base64url and a dot, so labels need no escaping.
    labels: { group: group.id, member: group.memberId },
    metrics: group.metrics(),
  }));
  const lines: string[] = [];
  const write = <Value>(type: string, all: readonly Metric<Value>[], linesOf: LinesOf<Value>): void => {
    for (const [name, help, samples] of all) {
      const full = `flotilla_${name}`;
      lines.push(`# HELP ${full} ${help}`, `# TYPE ${full} ${type}`);
      for (const { labels: own, metrics } of read) {
        for (const { labels, value } of samples(metrics)) lines.push(...linesOf(full, { ...own, ...labels }, value));
      }
    }
  };
  const number: LinesOf<number> = (name, labels, value) => [line(name, labels, value)];
  write('counter', counters, number);
  write('gauge', gauges, number);
  write('histogram', histograms, histogramLines);
  return `${lines.join('\n')}\n`;
}

type LinesOf<Value> = (name: string, labels: Labels, value: Value) => string[];

/** Formats a histogram in seconds. Prometheus buckets are cumulative: each includes all lower buckets. */
function histogramLines(name: string, labels: Labels, { bounds, counts, sum, count }: HistogramReading): string[] {
  let below = 0;
  const buckets = bounds.map((bound, i) => {
    below += counts[i] ?? 0;
    return line(`${name}_bucket`, { le: bound / 1000, ...labels }, below);
  });
  const last = line(`${name}_bucket`, { le: '+Inf', ...labels }, count);
  return [...buckets, last, line(`${name}_sum`, labels, sum / 1000), line(`${name}_count`, labels, count)];
}

function line(name: string, labels: Labels, value: number): string {
  const text = Object.entries(labels).map(([label, of]) => `${label}="${of}"`);
  return `${name}{${text.join(',')}} ${value}`;
}
