/**
 * Extracts the public API: the types of each entry point of both packages, and their command lines. `test/released` has
 * a copy for the previous release, so that the compiler can compare it with the current code.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, posix, resolve, sep } from 'node:path';
import { promisify } from 'node:util';
import ts from 'typescript';

export interface Declarations {
  /** The name of the release, or `today` for the current code. */
  readonly name: string;
  /** The file of each entry, by the name that users import. */
  readonly entries: Readonly<Record<string, string>>;
  /** The declaration text of each file reachable from the entry points, by path. */
  readonly files: Readonly<Record<string, string>>;
  /** Each command, argument and option: `flotilla inspect --group <id>`. */
  readonly commands: readonly string[];
}

/** Opaque types of `flotilla/core`: a program only receives them from the library and passes them back. */
export const opaqueTypes: ReadonlySet<string> = new Set(['Exchange', 'PeerProtocol']);

const compilerOptions: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2024,
  lib: ['lib.es2024.d.ts', 'lib.esnext.disposable.d.ts', 'lib.dom.d.ts', 'lib.dom.iterable.d.ts'],
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  moduleDetection: ts.ModuleDetectionKind.Force,
  types: ['node'],
  jsx: ts.JsxEmit.ReactJSX,
  strict: true,
  exactOptionalPropertyTypes: true,
  noEmit: true,
  skipLibCheck: true,
};

/**
 * The virtual path of a declaration file in the program. Packages resolve from there, although the folder does not
 * exist.
 */
export const placeOf = ({ name }: Declarations, path = ''): string =>
  resolve('dist/api', name, path).replaceAll(sep, '/');

export function programOf(all: readonly Declarations[]): ts.Program {
  const host = ts.createCompilerHost(compilerOptions);
  const files = new Map(
    all.flatMap((each) => Object.entries(each.files).map(([path, text]) => [placeOf(each, path), text] as const)),
  );
  const roots = all.flatMap((each) => Object.values(each.entries).map((path) => placeOf(each, path)));
  const program = ts.createProgram(roots, compilerOptions, {
    ...host,
    directoryExists: () => true,
    fileExists: (path) => files.has(path) || host.fileExists(path),
    readFile: (path) => files.get(path) ?? host.readFile(path),
    getSourceFile: (path, version) => {
      const text = files.get(path);
      return text === undefined ? host.getSourceFile(path, version) : ts.createSourceFile(path, text, version, true);
    },
  });
  // An unresolved file would turn its types into `any`, which is compatible with everything.
  for (const path of files.keys()) {
    if (program.getSourceFile(path) === undefined) throw new Error(`${path} was not found by its imports`);
  }
  return program;
}

export interface Export {
  readonly symbol: ts.Symbol;
  /** False for what is exported as a type alone, for example a class that users cannot create. */
  readonly isValue: boolean;
}

/** What a file exports, by name. */
export function exportsOf(program: ts.Program, path: string): ReadonlyMap<string, Export> {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file === undefined ? undefined : checker.getSymbolAtLocation(file);
  const symbols = module === undefined ? [] : checker.getExportsOfModule(module);
  return new Map(
    symbols.map((named) => {
      const symbol = (named.flags & ts.SymbolFlags.Alias) === 0 ? named : checker.getAliasedSymbol(named);
      const isType = named.declarations?.some(ts.isTypeOnlyExportDeclaration) === true;
      return [named.name, { symbol, isValue: !isType && (symbol.flags & ts.SymbolFlags.Value) !== 0 }];
    }),
  );
}

function entriesOf(manifest: string, outDir: string, folder: string): [string, string][] {
  const { name, exports } = JSON.parse(readFileSync(manifest, 'utf8')) as {
    readonly name: string;
    readonly exports: Readonly<Record<string, { readonly types: string }>>;
  };
  const modules = Object.entries(exports).filter(([entry]) => !entry.endsWith('.css'));
  return modules.map(([entry, { types }]) => [posix.join(name, entry), join(folder, types.replace(outDir, ''))]);
}

const run = promisify(execFile);

const programs = { flotilla: 'toolkit/bin/cli.ts', 'flotilla-signaling': 'signaling-server/cli.ts' };

/** The titled sections of a command's `--help` output, such as its options. */
const listed = (help: string, title: string): string[] => {
  const section = help.split(/\n(?=\w+:\n)/).find((each) => each.startsWith(`${title}:\n`));
  return (section?.split('\n') ?? []).flatMap((line) => /^ {2}(\S.*?)(?: {2}|$)/.exec(line)?.[1] ?? []);
};

/**
 * Returns the `--help` output of each command, by name.
 * @param compiled a folder with the compiled commands, which start three times as fast as their sources
 */
async function commandHelp(compiled: string): Promise<ReadonlyMap<string, string>> {
  const read = async (script: string, name: string): Promise<(readonly [string, string])[]> => {
    const [program = '', ...commands] = name.split(' ');
    const { stdout } = await run(
      process.execPath,
      [join(compiled, script.replace('.ts', '.js')), ...commands, '--help'],
      {
        env: { ...process.env, COLUMNS: '10000' },
      },
    );
    const nested = listed(stdout, 'Commands')
      .map((command) => command.split(' ')[0] ?? '')
      .filter((command) => command !== 'help');
    const all = await Promise.all(nested.map((command) => read(script, `${program} ${command}`)));
    return [[name, stdout], ...all.flat()];
  };
  return new Map((await Promise.all(Object.entries(programs).map(([name, script]) => read(script, name)))).flat());
}

/** The API of the checked-out code. */
export interface CurrentApi {
  readonly today: Declarations;
  /** The same with doc comments, for the reference. */
  readonly documented: Declarations;
  /** The output of `--help`, by command. */
  readonly help: ReadonlyMap<string, string>;
}

const withoutComments = (text: string): string => text.replaceAll(/\/\*\*[\s\S]*?\*\/\s*/g, '');

export async function currentApi(): Promise<CurrentApi> {
  const folder = `dist/api/${process.pid}`;
  const compile = (project: string, outDir: string, ...more: readonly string[]): Promise<unknown> => {
    const options = ['--removeComments', 'false', '--outDir', outDir, ...more];
    return run(process.execPath, ['node_modules/typescript7/bin/tsc', '-p', project, ...options]);
  };
  const [help] = await Promise.all([
    compile('tsconfig.build.json', folder).then(() => commandHelp(folder)),
    compile('signaling-server/tsconfig.build.json', `${folder}/signaling-server`, '--emitDeclarationOnly'),
  ]);
  const entries = Object.fromEntries([
    ...entriesOf('package.json', 'dist/lib/', '.'),
    ...entriesOf('signaling-server/package.json', 'dist/', 'signaling-server'),
  ]);
  const files: Record<string, string> = {};
  const reach = (path: string): void => {
    if (files[path] !== undefined || !existsSync(join(folder, path))) return;
    const text = readFileSync(join(folder, path), 'utf8');
    files[path] = text;
    for (const { fileName } of ts.preProcessFile(text).importedFiles) {
      reach(posix.join(path, '..', fileName.replace(/(?<!\.d)\.tsx?$/, '.d.ts')));
    }
  };
  Object.values(entries).forEach(reach);
  rmSync(folder, { recursive: true });
  const commands = [...help].flatMap(([name, text]) => {
    const parts = [...listed(text, 'Options'), ...listed(text, 'Arguments')];
    return [name, ...parts.map((part) => `${name} ${part}`)];
  });
  const bare = Object.fromEntries(Object.entries(files).map(([path, text]) => [path, withoutComments(text)]));
  return {
    today: { name: 'today', entries, files: bare, commands },
    documented: { name: 'documented', entries, files, commands },
    help,
  };
}
