/**
 * The `flotilla` program, which `toolkit/bin/cli.ts` runs. Implements `flotilla inspect`, which examines, exports and
 * imports stores. The other commands are in `member-command.ts`, `key-command.ts`, `serve-command.ts` and
 * `backup/`.
 */
import { openAsBlob, statSync } from 'node:fs';
import { Command, Option } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { version } from '../../signaling-server/version.ts';
import { RaftError } from '../errors.ts';
import { parsePort, failure, finish } from './command-line.ts';
import { addBackup } from './backup/backup-commands.ts';
import { addRollback } from './backup/rollback-command.ts';
import { endSignal } from './end-signal.ts';
import { addKey } from './key-command.ts';
import type { MemberCommandOptions } from './member-command.ts';
import { addServe } from './serve-command.ts';
import { writeStore } from './store-export.ts';
import { addTimingFlags } from './timing-flags.ts';
import { randomBytes } from '../identity/crypto.ts';
import { isGroupId } from '../ids.ts';
import { inspectStore, type StoreReport } from '../storage/inspection.ts';
import { LevelDatabase } from '../storage/key-value/leveldb.ts';
import { type RestoreAs, restoreKinds, restoreStore } from '../storage/restore-backup.ts';
import { BackupFile } from '../storage/read-backup.ts';

interface Options {
  readonly json?: boolean;
  readonly export?: string;
  readonly compress?: boolean;
  readonly group?: string;
  readonly import?: string;
  readonly as?: RestoreAs;
}

function describe({ record, hardState, configuration, log, snapshots, outbox, problems }: StoreReport): string[] {
  const lines = [
    `group ${record.group}`,
    `  member         ${record.member ?? 'unknown'}`,
    `  machine        ${record.machine ?? 'unknown'}`,
  ];
  if (hardState !== null) {
    const { term, vote, commit } = hardState;
    lines.push(`  hard state     term ${term}, vote ${vote ?? 'none'}, commit ${commit}`);
  }
  for (const role of ['voters', 'outgoing', 'learners'] as const) {
    const ids = configuration?.[role] ?? [];
    if (ids.length > 0) lines.push(`  ${role.padEnd(14)} ${ids.join(', ')}`);
  }
  lines.push(`  log            ${log === null ? 'empty' : `${log.first} to ${log.last}, last term ${log.lastTerm}`}`);
  for (const { index, term, bytes, problem } of snapshots) {
    lines.push(`  snapshot       at index ${index}, term ${term}, ${bytes} bytes: ${problem ?? 'intact'}`);
  }
  if (outbox > 0) lines.push(`  outbox         ${outbox} pending commands`);
  lines.push(
    ...(problems.length === 0
      ? ['  all records are intact']
      : problems.map((problem) => `  PROBLEM        ${problem}`)),
  );
  return lines;
}

/** Prints the reports. Returns the exit status: 1 if any store has a problem, otherwise 0. */
function print(reports: readonly StoreReport[], { json }: Options): number {
  for (const report of reports) writeLines(process.stdout, ...(json ? [JSON.stringify(report)] : describe(report)));
  return reports.some(({ problems }) => problems.length > 0) ? 1 : 0;
}

async function inspectFile(path: string, options: Options): Promise<number> {
  if (options.export !== undefined || options.import !== undefined) {
    throw new RaftError('INVALID_ARGUMENT', '--export and --import need the directory of a database');
  }
  const file = await BackupFile.open(await openAsBlob(path));
  return print([await inspectStore(file.record, file)], options);
}

async function inspectDirectory(directory: string, options: Options): Promise<number> {
  const restoring = options.import === undefined ? null : await readyToRestore(options.import, options.as);
  const database = await LevelDatabase.open(directory, { mustExist: restoring === null });
  try {
    if (restoring !== null) await restoreStore(database, restoring.file, restoring.as, randomBytes);
    const reports = await database.inspect();
    if (options.export !== undefined) await writeFile(database, options.export, reports, options);
    return print(reports, options);
  } finally {
    await database.close();
  }
}

/** Validates the `--import` arguments and opens the file. Runs first, so that an invalid file creates no database. */
async function readyToRestore(
  path: string,
  as: RestoreAs | undefined,
): Promise<{ readonly file: BackupFile; readonly as: RestoreAs }> {
  if (as === undefined) {
    throw new RaftError('INVALID_ARGUMENT', `--import requires --as with the value ${restoreKinds.join(' or ')}`);
  }
  return { file: await BackupFile.open(await openAsBlob(path)), as };
}

async function writeFile(
  database: LevelDatabase,
  file: string,
  reports: readonly StoreReport[],
  { group: wanted, compress }: Options,
): Promise<void> {
  const [only, another] = reports;
  const group = wanted ?? (another === undefined ? only?.record.group : undefined);
  if (group === undefined || !isGroupId(group)) {
    throw new RaftError('INVALID_ARGUMENT', `use --group to choose which of the ${reports.length} groups to export`);
  }
  await writeStore(database, group, file, compress);
}

function inspect(path: string, options: Options): Promise<void> {
  return finish(() => {
    if (options.compress === true && options.export === undefined)
      throw new RaftError('INVALID_ARGUMENT', '--compress needs --export');
    const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
    return isFile ? inspectFile(path, options) : inspectDirectory(path, options);
  });
}

/** The environment variable for invites. Unlike command-line arguments, it is not visible to other users. */
const invitesVariable = 'FLOTILLA_INVITES';

function runMember(given: readonly string[], options: MemberCommandOptions): Promise<void> {
  return finish(async () => {
    // Ignore errors on stdout: a closed pipe or a full log disk must not stop the members.
    process.stdout.off('error', endWithReader).on('error', () => undefined);
    const ending = endSignal();
    const more = process.env[invitesVariable]?.trim() ?? '';
    const { runMembers } = await import('./member-command.ts');
    return runMembers(more === '' ? given : [...given, more], options, ending);
  });
}

// Exits when a write to stdout fails, because the reader has closed the pipe (as `head` does) or the disk is full.
function endWithReader({ code, message }: NodeJS.ErrnoException): void {
  if (code !== 'EPIPE') process.stderr.write(`${message}\n`);
  process.exit(failure);
}

function addInspect(program: Command): void {
  program
    .command('inspect')
    .summary('shows what a store contains, and whether its records are intact')
    .description(
      'Shows for each group in a LevelDB database: the hard state, the configuration, the range of the log, the snapshots, ' +
        'the size of the outbox, and whether all records are intact. No process may have the database open. Shows the same ' +
        'for an exported store, from Node or a browser.',
    )
    .argument('<path>', 'the directory of a database, or an exported store')
    .option('--json', 'print one line of JSON for each group')
    .option(
      '--export <file>',
      'write the store of a group to a file, for a backup or a bug report: it contains everything that the group has committed, and its secret',
    )
    .option('--compress', 'with --export: write the file in gzip format')
    .option('--group <id>', 'the group to export; needed only if there are several')
    .option('--import <file>', 'import an exported store first, as a new member; creates the database if there is none')
    .addOption(
      new Option(
        '--as <kind>',
        'with --import: a new member of the same group, which the group must accept, or the only member of a new group',
      ).choices(restoreKinds),
    )
    .addHelpText('after', '\nExit status: 0 if all records are intact, 1 if some are damaged, 2 if the command failed.')
    .action(inspect);
}

function addMember(program: Command): void {
  const member = program
    .command('member')
    .summary('runs an always-on member for any group')
    .description(
      "Runs a member of each group, without the application's code: it stores the log and votes, so that the group " +
        'stays available when every browser is closed. It reopens the groups in its data directory, so an invite is ' +
        'needed only once.',
    )
    .argument('[invites...]', `invites with write access, or URLs that contain one; also read from ${invitesVariable}`)
    .option('--data <directory>', 'the data directory for the host key, logs and snapshots', 'flotilla-data')
    .option('--json', 'log one line of JSON for each event')
    .option('--no-keep-vote', 'hand each group to a connected browser when shutting down, to retire this member')
    .option('--ice-servers <file>', 'a JSON file with STUN and TURN servers, or STUN URLs separated by commas')
    .addOption(
      new Option('--metrics-port <n>', 'serve Prometheus metrics at /metrics on this port').argParser(parsePort),
    )
    .option('--metrics-host <address>', 'the address for --metrics-port', '127.0.0.1')
    .addHelpText('after', '\nExit status: 0 after SIGTERM or SIGINT, 1 if no group is left, 2 if it could not start.')
    .action(runMember);
  addTimingFlags(member);
}

/**
 * Runs the command that the arguments of this process name.
 * @param addTools adds the commands from `toolkit/`, which the library must not import
 */
export async function runProgram(addTools: (program: Command) => void): Promise<void> {
  process.stdout.on('error', endWithReader);
  const program = new Command('flotilla').exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : failure));
  addInspect(program);
  addMember(program);
  addServe(program);
  addKey(program);
  addBackup(program);
  addRollback(program);
  addTools(program);
  for (const command of [program, ...program.commands]) command.version(version, '--version', 'print the version');
  await program.parseAsync();
}
