import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';

test('freePort returns no ephemeral port, and no port twice, even in another process', async () => {
  const ports = await Promise.all(Array.from({ length: 120 }, freePort));
  const script = `import { freePort } from './scripts/shared/free-port.ts';
    console.log(JSON.stringify(await Promise.all(Array.from({ length: 120 }, freePort))));`;
  const output = execFileSync(process.execPath, ['--input-type', 'module', '--eval', script]);
  ports.push(...(JSON.parse(String(output)) as number[]));
  expect(new Set(ports).size).toBe(240);
  expect(Math.max(...ports)).toBeLessThan(32_768);
});
