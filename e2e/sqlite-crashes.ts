/**
 * Loaded into the processes of `examples/sqlite` with `--import`. It kills the process with SIGKILL right after the
 * statement that `KILL_AT` selects, and reports how many commands it applied and how much memory it used.
 */
import { DatabaseSync, StatementSync } from 'node:sqlite';

const [pattern = '', count = '0'] = (process.env.KILL_AT ?? '').split('#');
let remaining = Number(count);
const report = { applied: 0, restored: 0, peakBytes: 0 };

function executed(sql: string): void {
  if (sql.startsWith('INSERT OR REPLACE INTO documents')) report.applied++;
  if (sql.startsWith('INSERT INTO incoming')) report.restored++;
  if (pattern !== '' && sql.includes(pattern) && --remaining === 0) process.kill(process.pid, 'SIGKILL');
}

type Method<Result> = (this: { readonly sourceSQL: string }, ...values: unknown[]) => Result;

const connections = DatabaseSync.prototype as unknown as { exec: Method<unknown> };
const statements = StatementSync.prototype as unknown as {
  run: Method<unknown>;
  iterate: Method<Iterable<unknown>>;
};
const { exec } = connections;
const { run, iterate } = statements;
connections.exec = function (sql) {
  const result = exec.call(this, sql);
  executed(String(sql));
  return result;
};
statements.run = function (...values) {
  const result = run.apply(this, values);
  executed(this.sourceSQL);
  return result;
};
statements.iterate = function* (...values) {
  for (const row of iterate.apply(this, values)) {
    executed(this.sourceSQL);
    yield row;
  }
};

// Collect garbage first, so that only retained memory counts: the heap, and buffers outside it.
setInterval(() => {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  report.peakBytes = Math.max(report.peakBytes, heapUsed + arrayBuffers);
}, 1000).unref();
process.on('message', () => process.send?.(report));
