/**
 * Loaded into the processes of `examples/sqlite` with `--import`. It kills the process with SIGKILL right after the
 * statement that `KILL_AT` selects, and reports how many commands it applied and how much memory it used.
 */
import { createRequire } from 'node:module';

const Database = createRequire(`${process.cwd()}/`)('better-sqlite3');
const [pattern = '', count = '0'] = (process.env.KILL_AT ?? '').split('#');
let remaining = Number(count);
const report = { applied: 0, restored: 0, peakBytes: 0 };

function executed(sql) {
  if (sql.startsWith('INSERT OR REPLACE INTO documents')) report.applied++;
  if (sql.startsWith('INSERT INTO incoming')) report.restored++;
  if (pattern !== '' && sql.includes(pattern) && --remaining === 0) process.kill(process.pid, 'SIGKILL');
}

const statements = Object.getPrototypeOf(new Database(':memory:').prepare('SELECT 1'));
const { run, iterate } = statements;
const { exec } = Database.prototype;
statements.run = function (...values) {
  const result = run.apply(this, values);
  executed(this.source);
  return result;
};
statements.iterate = function* (...values) {
  for (const row of iterate.apply(this, values)) {
    executed(this.source);
    yield row;
  }
};
Database.prototype.exec = function (sql) {
  const result = exec.call(this, sql);
  executed(sql);
  return result;
};

// Collect garbage first, so that only retained memory counts: the heap, and buffers outside it.
setInterval(() => {
  globalThis.gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  report.peakBytes = Math.max(report.peakBytes, heapUsed + arrayBuffers);
}, 1000).unref();
process.on('message', () => process.send(report));
