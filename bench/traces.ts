/** The time and memory that `flotilla check` and the visualizer need for large traces. Reads memory as on Linux. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium } from 'playwright';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { serve } from '../scripts/shared/pages.ts';
import { compileProgram } from '../scripts/shared/serve-process.ts';
import { maxTraceMegabytes } from '../toolkit/trace/formats/trace-files.ts';
import type { Measure } from './measure.ts';

const processes = ['a', 'b', 'c'];

/** Returns the fields that the loggers in `examples/loggers` write, for a log of `length` entries. */
function loggerFields(step: number, length: number): object {
  const role = step % processes.length === 0 ? 'leader' : 'follower';
  const log = Array<number>(length).fill(1);
  return {
    time: 1_800_000_000_000 + 10 * step,
    role,
    votedFor: 'a',
    commit: step < processes.length ? 0 : length - 1,
    log,
    first: 1,
    voters: processes,
  };
}

/** The optional fields of each event, by the kind of trace. */
const shapes: Readonly<Record<string, (step: number) => object>> = {
  'terms only': () => ({}),
  'short logs': (step) => loggerFields(step, 10),
  'growing logs': (step) => loggerFields(step, Math.floor(step / processes.length)),
};

/** Returns a trace in which each event receives a message from the one before it. */
function traceOf(megabytes: number, fieldsAt: (step: number) => object): string {
  const clock: Record<string, number> = {};
  let text = '';
  for (let step = 0; ; step++) {
    const process = processes[step % processes.length] ?? '';
    clock[process] = (clock[process] ?? 0) + 1;
    const line = `${JSON.stringify({ process, event: 'sends', clock, term: 1, ...fieldsAt(step) })}\n`;
    if (text.length + line.length > megabytes * 1e6) return text;
    text += line;
  }
}

interface Cost {
  readonly seconds: number;
  /** The peak resident memory. */
  readonly kilobytes: number;
}

/** Adds up the peaks of the command's process and its child. */
function inNode(cli: string, file: string): Cost {
  const peaks = `${file}.peaks`;
  const hook = `import { appendFileSync, readFileSync } from 'node:fs';
    process.on('exit', () => appendFileSync(${JSON.stringify(peaks)}, readFileSync('/proc/self/status')));`;
  writeFileSync(peaks, '');
  const args = ['--import', `data:text/javascript,${encodeURIComponent(hook)}`, cli, 'check', file];
  const start = performance.now();
  const run = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (run.status !== 0) throw new Error(`flotilla check failed: ${run.stdout}${run.stderr}`);
  const each = [...readFileSync(peaks, 'utf8').matchAll(/VmHWM:\s*(\d+)/g)].map(([, peak]) => Number(peak));
  return { seconds: (performance.now() - start) / 1000, kilobytes: each.reduce((sum, peak) => sum + peak) };
}

async function inChromium(site: string, file: string): Promise<Cost> {
  const browser = await chromium.launch({ executablePath: ensureChromium() });
  try {
    const page = await browser.newPage({ reducedMotion: 'reduce' });
    await page.goto(`${site}lab/`);
    const start = performance.now();
    await page.locator('input[type=file]').setInputFiles(file);
    await page.getByText('No rule is broken').first().waitFor({ timeout: 180_000 });
    const seconds = (performance.now() - start) / 1000;
    const { processInfo } = await (await browser.newBrowserCDPSession()).send('SystemInfo.getProcessInfo');
    const peakOf = (id: number): number =>
      Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${id}/status`, 'utf8'))?.[1]);
    const renderers = processInfo.filter(({ type }) => type === 'renderer');
    return { seconds, kilobytes: Math.max(...renderers.map(({ id }) => peakOf(id))) };
  } finally {
    await browser.close();
  }
}

export const traces: Measure = async (report, _rounds, { sizes = [maxTraceMegabytes] } = {}) => {
  const cli = await compileProgram('toolkit/bin/cli.ts');
  const site = await serve('demo');
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-traces-'));
  const file = join(folder, 'trace.jsonl');
  const reportCost = (name: string, { seconds, kilobytes }: Cost): void => {
    report({ name: `${name}: time`, value: seconds, unit: 's', n: 1 });
    report({ name: `${name}: memory`, value: (kilobytes * 1024) / 1e6, unit: 'MB', n: 1 });
  };
  try {
    for (const megabytes of sizes) {
      for (const [shape, fieldsAt] of Object.entries(shapes)) {
        writeFileSync(file, traceOf(megabytes, fieldsAt));
        reportCost(`${megabytes} MB, ${shape}, Node`, inNode(cli, file));
        reportCost(`${megabytes} MB, ${shape}, Chromium`, await inChromium(site.url, file));
      }
    }
  } finally {
    await site.close();
    rmSync(folder, { recursive: true });
  }
};
