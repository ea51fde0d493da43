/** The parts of `flotilla/edge` that need no Workers runtime: its options and its key. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type EdgeOptions, edgeServer, generateKey } from '../../../src/server/edge/index.ts';
import { addKey } from '../../../src/cli/key-command.ts';
import { temporaryFolder } from '../hosting/fixture.ts';

test.each([
  [{ authorise: () => true }, 'unknown option "authorise"'],
  [{ url: 'example.org' }, 'url must be'],
  [{ allowedOrigins: ['example.org'] }, 'allowedOrigins must contain origins'],
  [{ limits: { maxBufferedBytes: 1 } }, 'unknown option "limits.maxBufferedBytes"'],
  [{ maxFeedBytes: 20e6 }, 'at most a third of maxGroupBytes'],
])('rejects the options %o', (options, message) => {
  expect(() => edgeServer(options as EdgeOptions<unknown>)).toThrow(message);
});

test("an address has the configured origin, or else the request's", async () => {
  const env = { FLOTILLA_KEY: await generateKey() };
  const key = env.FLOTILLA_KEY.slice(0, 43);
  const request = new Request('https://app.example/boards/17');
  expect(edgeServer().backend(env, request).address('a')).toBe(`wss://app.example/g/a#${key}`);
  const configured = edgeServer({ url: 'https://sync.example/v1/' });
  expect(configured.backend(env, request).address('a')).toBe(`wss://sync.example/v1/g/a#${key}`);
  expect(() => edgeServer().backend(env).address('a')).toThrow('pass the request to `backend`');
  expect(() => configured.backend(env).address('')).toThrow('name must not be empty');
  expect(() => configured.backend({}).address('a')).toThrow('FLOTILLA_KEY is missing');
});

test('`flotilla key --file` adds a key once, and keeps the other variables', async () => {
  const file = join(temporaryFolder(), '.dev.vars');
  const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => stdout.mockRestore());
  const run = async (): Promise<string> => {
    const program = new Command();
    addKey(program);
    await program.parseAsync(['key', '--file', file], { from: 'user' });
    return readFileSync(file, 'utf8');
  };
  writeFileSync(file, 'OTHER=1');
  const first = await run();
  expect(first).toMatch(/^OTHER=1\nFLOTILLA_KEY=\w{43}\.[\w-]{43}\n$/);
  expect(await run()).toBe(first);
  expect(stdout).toHaveBeenCalledOnce();
});

test('warns at the start of an allowed origin that can never match', () => {
  const subjects: string[] = [];
  edgeServer({ allowedOrigins: ['wss://example.org'], log: ({ subject }) => subjects.push(subject) });
  expect(subjects).toEqual(['allowedOrigins']);
});

test('answers below `mountPath` with the public address, and suggests that option if it is missing', async () => {
  const env = {
    FLOTILLA_KEY: await generateKey(),
    GROUPS: { idFromName: expect.unreachable, get: expect.unreachable },
  };
  const url = 'wss://app.example/api/sync';
  const request = new Request('https://worker.example/sync/g/a');
  const response = await edgeServer({ url, mountPath: '/sync/' }).fetch(request, env);
  expect(await response.text()).toContain(`${url}/g/a#`);
  const problems: unknown[] = [];
  await edgeServer({ url, log: ({ problem }) => problems.push(problem) }).fetch(request, env);
  expect(problems).toEqual([expect.stringContaining("mountPath: '/sync'")]);
});
