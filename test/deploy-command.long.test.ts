/** Tests that `npm run deploy` refuses a mistaken command before it builds or publishes anything. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

/** Always asks for a dry run, so that a broken check publishes nothing. */
function deploy(args: readonly string[], variables: object = {}): { status: number | null; stderr: string } {
  const command = ['scripts/deploy.ts', '--dry-run', ...args];
  return spawnSync(process.execPath, command, { encoding: 'utf8', env: { ...process.env, ...variables } });
}

test.each(['Raft 101', 'raft-', 'a'.repeat(64)])('refuses the name %s, which cannot be in a host name', (name) => {
  const { status, stderr } = deploy(['--name', name]);
  expect(stderr).toContain('--name takes up to 63 lowercase letters');
  expect(status).toBe(2);
});

test.each([
  ['npm_config_dry_run', '--dry-run'],
  ['npm_config_name', '--name'],
])('stops if npm has kept an option for itself as %s', (variable, option) => {
  const { status, stderr } = deploy([], { [variable]: 'true' });
  expect(stderr).toContain(`npm run deploy -- ${option}`);
  expect(status).toBe(2);
});
