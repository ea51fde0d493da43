/**
 * Compiles and runs each logger of `examples/loggers`, and grades its output. A language is skipped if its toolchain is
 * not on the PATH.
 *
 * Every program takes a server's name and a suffix for its first command. Server `a` is elected and commits five
 * entries; `b` votes, appends them and restarts. The log has a dummy entry, a text, a map and an object, which the two
 * processes build in different ways, and two commands that cannot be written.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { checkTrace } from '../../../toolkit/trace/formats/check-trace.ts';

const loggers = 'examples/loggers';
const programs = 'test/toolkit/trace/logger-programs';
const env = { ...process.env, GO111MODULE: 'on', GOPROXY: 'off', GOTOOLCHAIN: 'local', GOFLAGS: '' };

function run(cwd: string, program: string, ...args: readonly string[]): void {
  const { status, stderr } = spawnSync(program, args, { cwd, env, encoding: 'utf8' });
  expect(status, stderr).toBe(0);
}

const isInstalled = (program: string, flag: string): boolean => spawnSync(program, [flag]).status === 0;

const javaScriptProgram = String.raw`
const [name, suffix] = process.argv.slice(2);
const keys = name === 'a' ? ['x', 'y', 'z'] : ['z', 'y', 'x'];
const map = Object.fromEntries(keys.map((key) => [key, 'wxyz'.indexOf(key)]));
const data = name === 'a' ? Buffer.from([1]) : new Uint8Array([1]);
const op = { id: 1n, keys: new Set(keys), values: new Map(Object.entries(map)), data };
const loop = {};
loop.next = loop;
const commands = [null, '"é\\\n😀' + suffix, map, op, loop, () => 1];
const terms = [0, 1, 1, 1, 1, 1];
const trace = new RaftLog(name, ['a', 'b']);
if (name === 'a') {
  trace.event('asks', null, 1, 'candidate', 'a', 0, []);
  trace.event('leads', { a: 1, b: 1 }, 1, 'leader', 'a', 0, terms, 0, commands);
  trace.event('commits', { a: 2, b: 2 }, 1, 'leader', 'a', 5, terms, 0, commands);
} else {
  trace.event('votes', { a: 1 }, 1, 'follower', 'a', 0, []);
  trace.event('appends', { a: 2, b: 1 }, 1, 'follower', 'a', 0, terms, 0, commands);
  const restarted = new RaftLog(name);
  restarted.setVoters(['a', 'b']);
  restarted.event('starts', null, 1, 'follower', 'a', 0, terms, 0);
}
`;

interface Language {
  readonly name: string;
  readonly isAvailable: boolean;
  readonly writes: 'command' | 'hash';
  /** Builds the program in a folder, and returns the command that runs it. */
  build(folder: string): readonly [string, ...string[]];
}

function javaScript(name: string, file: string, header: string): Language {
  return {
    name,
    isAvailable: true,
    writes: 'command',
    build(folder) {
      copyFileSync(join(loggers, 'raft-log.cjs'), join(folder, 'raft-log.cjs'));
      writeFileSync(join(folder, file), header + javaScriptProgram);
      return [process.execPath, join(folder, file)];
    },
  };
}

const languages: readonly Language[] = [
  {
    name: 'Go',
    isAvailable: isInstalled('go', 'version'),
    writes: 'command',
    build(folder) {
      const logger = readFileSync(join(loggers, 'raftlog.go'), 'utf8');
      writeFileSync(join(folder, 'go.mod'), 'module lab\n\ngo 1.15\n');
      writeFileSync(join(folder, 'raftlog.go'), logger.replace('package raft', 'package main'));
      copyFileSync(join(programs, 'lab.go'), join(folder, 'lab.go'));
      run(folder, 'go', 'build', '-o', 'lab', '.');
      return [join(folder, 'lab')];
    },
  },
  {
    name: 'Java',
    isAvailable: isInstalled('javac', '-version'),
    writes: 'command',
    build(folder) {
      const logger = readFileSync(join(loggers, 'RaftLog.java'), 'utf8');
      const neighbours = ['Path', 'Files', 'List', 'Map', 'Log', 'Entry', 'State', 'Field', 'Record'];
      writeFileSync(join(folder, 'RaftLog.java'), `package flotilla;\n${logger}`);
      writeFileSync(
        join(folder, 'Own.java'),
        `package flotilla;${neighbours.map((own) => `class ${own} {}`).join('')}`,
      );
      copyFileSync(join(programs, 'Lab.java'), join(folder, 'Lab.java'));
      // Java 8 itself lacks `--version` and `--release`.
      const release = isInstalled('javac', '--version') ? ['--release', '8'] : [];
      run(folder, 'javac', ...release, '-d', '.', 'RaftLog.java', 'Own.java', 'Lab.java');
      return ['java', '-cp', folder, 'Lab'];
    },
  },
  javaScript('CommonJS', 'lab.cjs', "const { RaftLog } = require('./raft-log.cjs');"),
  javaScript('ES module', 'lab.mjs', "import { RaftLog } from './raft-log.cjs';"),
  {
    name: 'Python',
    isAvailable: isInstalled('python3', '--version'),
    writes: 'command',
    build(folder) {
      copyFileSync(join(loggers, 'raft_log.py'), join(folder, 'raft_log.py'));
      copyFileSync(join(programs, 'lab.py'), join(folder, 'lab.py'));
      return ['python3', join(folder, 'lab.py')];
    },
  },
  {
    name: 'Rust',
    isAvailable: isInstalled('rustc', '--version'),
    writes: 'hash',
    build(folder) {
      copyFileSync(join(loggers, 'raft_log.rs'), join(folder, 'raft_log.rs'));
      copyFileSync(join(programs, 'lab.rs'), join(folder, 'lab.rs'));
      run(folder, 'rustc', '--edition', '2018', 'lab.rs');
      return [join(folder, 'lab')];
    },
  },
];

const logsIn = (text: string): unknown[][] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => (JSON.parse(line) as { log: unknown[] }).log);

const reportOn = (texts: readonly string[]) =>
  checkTrace(texts.map((text, i) => ({ name: String(i), chunks: () => [text] })));

for (const language of languages) {
  describe.skipIf(!language.isAvailable)(`the ${language.name} logger`, () => {
    let folder: string;
    let a: string;
    let b: string;
    let divergentB: string;

    beforeAll(() => {
      folder = mkdtempSync(join(tmpdir(), 'flotilla-logger-'));
      const command = language.build(folder);
      const traceOf = (name: string, suffix: string): string => {
        const cwd = join(folder, name + suffix);
        mkdirSync(cwd);
        run(cwd, ...command, name, suffix);
        return readFileSync(join(cwd, `raft-${name}.jsonl`), 'utf8');
      };
      a = traceOf('a', '1');
      b = traceOf('b', '1');
      divergentB = traceOf('b', '2');
    }, 180_000);

    afterAll(() => {
      rmSync(folder, { recursive: true });
    });

    test('writes equal commands alike in every process, and only the term where it has no command', () => {
      const log = logsIn(a)[1] ?? [];
      expect(JSON.stringify(logsIn(b)[1])).toBe(JSON.stringify(log));
      const entry = { term: 1, [language.writes]: expect.anything() as unknown };
      expect(log).toEqual([0, entry, entry, entry, 1, 1]);
    });

    test.runIf(language.writes === 'command')('preserves quotes, line breaks and non-ASCII text', () => {
      expect(logsIn(a)[1]?.slice(1, 3)).toEqual([
        { term: 1, command: '"é\\\n😀1' },
        { term: 1, command: { x: 1, y: 2, z: 3 } },
      ]);
    });

    test('writes only terms for a call without commands', () => {
      expect(logsIn(b)).toEqual([[], expect.anything(), [0, 1, 1, 1, 1, 1]]);
    });

    test('writes a correct run that passes without notes', () => {
      expect(reportOn([a, b])).toMatchObject({ result: 'ok', notes: [] });
    });

    test('reveals different commands at one index', () => {
      expect(reportOn([a, divergentB]).result).toBe('violation');
    });
  });
}
