/** `flotilla check`: checks the trace of any Raft implementation against the paper's safety rules, for graders. */
import { type Command, InvalidArgumentError } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { failure, finish } from '../../src/cli/command-line.ts';
import { type CheckReport, checkTrace, emptyReport } from '../trace/formats/check-trace.ts';
import { checkTraceSize, maxTraceMegabytes } from '../trace/formats/trace-files.ts';
import { checkInChild, isChild, outOfMemory } from './check-process.ts';

const exitStatus: Readonly<Record<CheckReport['result'], number>> = {
  ok: 0,
  violation: 1,
  unreadable: failure,
  unchecked: 3,
};

/** Without `--json`, only this many violations are listed, because the later ones tend to follow from the first. */
const listedViolations = 10;

/** A trace up to this size needs less memory than a child process would. */
const inProcessBytes = 250_000;

interface Options {
  readonly json?: boolean;
  readonly voters?: readonly string[];
}

function parseVoters(text: string): string[] {
  // PowerShell can pass an unquoted `a,b,c` to a script as `a b c`.
  const names = text.split(text.includes(',') ? ',' : ' ').map((name) => name.trim());
  if (!names.includes('') && new Set(names).size === names.length) return names;
  throw new InvalidArgumentError('It must name each voter once, such as a,b,c.');
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

async function reportOn(names: readonly string[], voters: Options['voters']): Promise<CheckReport> {
  // The other commands do not need the packages that expand patterns.
  const { findFiles, openFile } = await import('./trace-paths.ts');
  let files;
  try {
    const found = findFiles(names);
    if (checkTraceSize(found) > inProcessBytes && !isChild) return await checkInChild();
    files = found.map(openFile);
  } catch (error) {
    return emptyReport('unreadable', messageOf(error));
  }
  try {
    return checkTrace(files, voters);
  } catch (error) {
    if (error instanceof RangeError) return outOfMemory(error.message);
    return emptyReport('unreadable', `This is not a valid trace: ${messageOf(error)}`);
  }
}

const counted = (count: number, one: string, many: string): string => `${count} ${count === 1 ? one : many}`;

const withoutCommands =
  'Commands were not compared: that needs a "command" or "hash" in the log entries of two servers.';

function describe({ events, processes, violations, notes, hasComparedCommands }: CheckReport): string[] {
  const listed = violations.slice(0, listedViolations);
  const found = violations.length === 0 ? 'No violation' : counted(violations.length, 'violation', 'violations');
  const scope = `${counted(events, 'event', 'events')} of ${counted(processes.length, 'process', 'processes')}`;
  const rest = violations.length > listed.length ? ` The first ${listed.length} are listed; --json lists all.` : '';
  return [
    ...listed.flatMap(({ file, line, rule, message, quote }) => [
      `${file}:${line}: ${rule}: ${message}`,
      `  Rule: ${quote}.`,
    ]),
    `${found} in ${scope}.${rest}`,
    ...(hasComparedCommands === true ? [] : [withoutCommands]),
    ...notes,
  ];
}

function print(report: CheckReport, isJson: boolean): void {
  if (isJson) writeLines(process.stdout, JSON.stringify({ ...report, hasComparedCommands: undefined }));
  else if (report.result === 'ok' || report.result === 'violation') writeLines(process.stdout, ...describe(report));
  else writeLines(process.stderr, ...report.notes);
}

const exitHelp = `
Exit status: 0 if no rule is violated, 1 if one is, 2 if the input is unreadable
or memory runs out, 3 if the trace contains nothing that can be checked.`;

export function addCheck(program: Command): void {
  program
    .command('check')
    .summary('checks the trace of any Raft implementation for safety violations')
    .description(
      'Checks one run of a Raft implementation against the safety rules of the Raft paper, and prints each violation ' +
        'with its file and line. Reads JSON Lines with vector clocks, DisViz logs and the traces of etcd-io/raft. ' +
        'docs/teaching/visualizer.md in this package describes the format.',
    )
    .argument(
      '<files...>',
      `the trace files of one run, or patterns such as raft-*.jsonl, up to ${maxTraceMegabytes} MB in total`,
    )
    .option('--json', 'print the result as one line of JSON, also for unreadable input')
    .option('--voters <names>', 'the voters of a run without membership changes, such as a,b,c', parseVoters)
    .addHelpText('after', exitHelp)
    .action((paths: readonly string[], { json = false, voters }: Options) =>
      finish(async () => {
        const report = await reportOn(paths, voters);
        if (isChild) process.send?.(report);
        else print(report, json);
        return exitStatus[report.result];
      }),
    );
}
