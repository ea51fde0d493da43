/** The manual's tables of options list what the published types have: no more, and no less. */
import { readdirSync, readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { currentDeclarations, exportsOf, placeOf, programOf } from '../../scripts/api/declarations.ts';

/**
 * The types of each section's tables, as `entry Type` or `entry Type.option`. The options of a type after `-` have
 * their own table.
 */
const described: Readonly<Record<string, string>> = {
  'api.md#Call options': 'flotilla CallOptions',
  'api.md#`defineMachine`': 'flotilla MachineOptions',
  'api.md#Opening a group': 'flotilla CreateOptions',
  'api.md#`openInApp`': 'flotilla AppOptions - flotilla UrlOptions',
  'api.md#`joinGroup`': 'flotilla JoinOptions - flotilla CreateOptions',
  'api.md#`group.invites.create`': 'flotilla NewInviteOptions - flotilla CallOptions',
  'api.md#`trackSync`, `showSyncStatus` and `explainFailure`': 'flotilla SyncOptions',
  'api.md#Node.js': 'flotilla/node NodeHostOptions - flotilla CreateOptions',
  'api.md#Autopilot': 'flotilla CreateOptions.autopilot',
  'server/signaling.md#Rate limits and connection limits': 'flotilla-signaling Limits',
  'server/backend.md#Opening a group': 'flotilla/server BackendOpenOptions',
  'server/hosting-worker.md#Protections and refusals':
    'flotilla/edge HostingWorkerOptions - flotilla/signaling-worker SignalingWorkerOptions',
  'raft/persistent-machines.md#Options': 'flotilla PersistentMachineOptions - flotilla ByteMachineOptions',
  'guides/signaling-worker.md#Options': 'flotilla/signaling-worker SignalingWorkerOptions',
  'raft/tuning.md#Heartbeat interval and election timeout': 'flotilla TimingOptions',
  'raft/tuning.md#Snapshots': 'flotilla CreateOptions.snapshots',
  'guides/vite.md#Fast start': 'flotilla/vite FastStartOptions',
  'guides/vite.md#Releases': 'flotilla/vite ReleasesOptions',
};
const serveFlags = 'server/self-hosting.md#Server options';

/** Returns the names in the first column of the tables whose heading is "Option", by page and section. */
function readTables(): ReadonlyMap<string, readonly string[]> {
  const tables = new Map<string, string[]>();
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' });
  for (const page of pages.filter((name) => name.endsWith('.md') && !name.startsWith('internals'))) {
    for (const section of readFileSync(`docs/${page}`, 'utf8').split(/^#+ /m)) {
      const rows = [...section.matchAll(/^\| Option +\|.*\n(\|.*\n)+/gm)].flatMap(([table]) => table.split('\n'));
      const cells = rows.map((row) => row.split('|')[1]).join(' ');
      const names = [...cells.matchAll(/`([\w-]+)[^`]*`/g)].map(([, name = '']) => name);
      if (names.length > 0) tables.set(`${page}#${section.split('\n')[0]}`, names);
    }
  }
  return tables;
}

const tables = readTables();
const declarations = await currentDeclarations({ keepsComments: true });
const program = programOf([declarations]);
const checker = program.getTypeChecker();

const propertiesOf = (type: ts.Type): readonly ts.Symbol[] =>
  type.isUnion()
    ? type.types.filter(({ flags }) => !(flags & ts.TypeFlags.BooleanLike)).flatMap(propertiesOf)
    : type.getProperties();

function optionsOf(reference: string): readonly string[] {
  const [entry = '', name = '', option] = reference.split(/[ .]/);
  const exported = exportsOf(program, placeOf(declarations, declarations.entries[entry])).get(name);
  const all = propertiesOf(checker.getDeclaredTypeOfSymbol(exported?.symbol ?? expect.fail(`no type ${name}`)));
  const nested = all.find((property) => property.name === option);
  const properties = nested === undefined ? all : propertiesOf(checker.getTypeOfSymbol(nested));
  return properties
    .filter((property) => !property.getJsDocTags().some((tag) => tag.name === 'deprecated'))
    .map((property) => property.name);
}

const without = (names: readonly string[], others: readonly string[]): readonly string[] =>
  names.filter((name) => !others.includes(name));

test('every table of options is compared', () => {
  expect([...tables.keys()].sort()).toEqual([...Object.keys(described), serveFlags].sort());
});

test.each(Object.entries(described))('%s lists the options of %s', (section, types) => {
  const [options = [], elsewhere = []] = types.split(' - ').map(optionsOf);
  const listed = tables.get(section) ?? [];
  const differences = { unknown: without(listed, options), missing: without(options, [...listed, ...elsewhere]) };
  expect(differences).toEqual({ unknown: [], missing: [] });
});

test('the self-hosting guide lists the flags of `flotilla serve`', () => {
  const flags = declarations.commands.flatMap((line) => /^flotilla serve (--\S+)/.exec(line)?.[1] ?? []);
  expect(tables.get(serveFlags)?.toSorted()).toEqual(without(flags, ['--version']).toSorted());
});
