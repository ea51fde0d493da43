/** `flotilla check`: checks the trace of any Raft implementation against the paper's safety rules, for graders. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { arrayBuffer } from 'node:stream/consumers';
import type { Command } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { failure, finish } from '../../src/cli/command-line.ts';
import { type CheckReport, checkTrace, emptyReport } from '../trace/formats/check-trace.ts';
import { loadTraceFiles, maxTraceMegabytes } from '../trace/formats/trace-files.ts';

const exitStatus: Readonly<Record<CheckReport['result'], number>> = {
  ok: 0,
  violation: 1,
  unreadable: failure,
  unchecked: 3,
};

/** Without `--json`, only this many violations are listed, because the later ones tend to follow from the first. */
const listedViolations = 10;

type Source = Parameters<typeof loadTraceFiles>[0][number];

async function sourceAt(path: string): Promise<Source> {
  const stats = await stat(path).catch((cause: unknown) => {
    const { code } = cause as NodeJS.ErrnoException;
    throw new Error(code === 'ENOENT' ? `${path} does not exist.` : `${path} cannot be read (${code}).`, { cause });
  });
  // A pipe or a device has no size that could be checked before reading it.
  if (!stats.isFile()) throw new Error(`${path} is not a file. Name the trace files, such as raft-*.jsonl.`);
  return { name: path, size: stats.size, arrayBuffer: () => arrayBuffer(createReadStream(path)) };
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

async function reportOn(paths: readonly string[]): Promise<CheckReport> {
  // The second copy of a file that overlapping patterns name twice would look like a restart that lost its state.
  const distinct = new Map(paths.map((path) => [resolve(path), path]));
  let files;
  try {
    files = await loadTraceFiles(await Promise.all([...distinct.values()].map(sourceAt)));
  } catch (error) {
    return emptyReport('unreadable', messageOf(error));
  }
  try {
    return checkTrace(files);
  } catch (error) {
    return emptyReport('unreadable', `This is not a valid trace: ${messageOf(error)}`);
  }
}

const counted = (count: number, one: string, many: string): string => `${count} ${count === 1 ? one : many}`;

function describe({ events, processes, violations, notes }: CheckReport): string[] {
  const listed = violations.slice(0, listedViolations);
  const found = violations.length === 0 ? 'No violation' : counted(violations.length, 'violation', 'violations');
  const scope = `${counted(events, 'event', 'events')} of ${counted(processes.length, 'process', 'processes')}`;
  const rest = violations.length > listed.length ? ` The first ${listed.length} are listed; --json lists all.` : '';
  return [
    ...listed.flatMap(({ file, line, rule, message, quote }) => [
      `${file}:${line}: ${rule}: ${message}`,
      `  The paper says: "${quote}"`,
    ]),
    `${found} in ${scope}.${rest}`,
    ...notes,
  ];
}

function print(report: CheckReport, isJson: boolean): void {
  if (isJson) writeLines(process.stdout, JSON.stringify(report));
  else if (report.result === 'ok' || report.result === 'violation') writeLines(process.stdout, ...describe(report));
  else writeLines(process.stderr, ...report.notes);
}

const exitHelp = `
Exit status: 0 if no rule is violated, 1 if one is, 2 if the input is unreadable,
3 if the trace contains nothing that can be checked.`;

export function addCheck(program: Command): void {
  program
    .command('check')
    .summary('checks the trace of any Raft implementation for safety violations')
    .description(
      'Checks one run of a Raft implementation against the safety rules of the Raft paper, and prints each violation ' +
        'with its file and line. Reads JSON Lines with vector clocks, DisViz logs and the traces of etcd-io/raft. ' +
        'docs/teaching.md in this package describes the format.',
    )
    .argument('<files...>', `the trace files of one run, up to ${maxTraceMegabytes} MB in total`)
    .option('--json', 'print the result as one line of JSON, also for unreadable input')
    .addHelpText('after', exitHelp)
    .action((paths: readonly string[], { json = false }: { readonly json?: boolean }) =>
      finish(async () => {
        const report = await reportOn(paths);
        print(report, json);
        return exitStatus[report.result];
      }),
    );
}
