/** The time and memory that `flotilla check` and the visualizer need for large traces. Reads memory as on Linux. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { chromium } from 'playwright';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { compileProgram } from '../scripts/shared/serve-process.ts';
import { maxTraceMegabytes } from '../toolkit/trace/formats/trace-files.ts';
import { servePages } from './browsers.ts';
import type { Measure } from './measure.ts';
import { step, temporaryFolder } from './watchdog.ts';
import { watchPages } from './watched-pages.ts';

const processes = ['a', 'b', 'c'];

/** Returns the fields that the loggers in `examples/loggers` write, for a log of `length` entries. */
function loggerFields(index: number, length: number): object {
  const role = index % processes.length === 0 ? 'leader' : 'follower';
  const log = Array<number>(length).fill(1);
  return {
    time: 1_800_000_000_000 + 10 * index,
    role,
    votedFor: 'a',
    commit: index < processes.length ? 0 : length - 1,
    log,
    first: 1,
    voters: processes,
  };
}

/** The optional fields of each event, by the kind of trace. */
const shapes: Readonly<Record<string, (index: number) => object>> = {
  'terms only': () => ({}),
  'short logs': (index) => loggerFields(index, 10),
  'growing logs': (index) => loggerFields(index, Math.floor(index / processes.length)),
};

/** Returns a trace in which each event receives a message from the one before it. */
function traceOf(megabytes: number, fieldsAt: (index: number) => object): string {
  const clock: Record<string, number> = {};
  let text = '';
  for (let index = 0; ; index++) {
    const process = processes[index % processes.length] ?? '';
    clock[process] = (clock[process] ?? 0) + 1;
    const line = `${JSON.stringify({ process, event: 'sends', clock, term: 1, ...fieldsAt(index) })}\n`;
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
async function inNode(cli: string, file: string): Promise<Cost> {
  step('flotilla check to finish');
  const peaks = `${file}.peaks`;
  const hook = `import { appendFileSync, readFileSync } from 'node:fs';
    process.on('exit', () => appendFileSync(${JSON.stringify(peaks)}, readFileSync('/proc/self/status')));`;
  writeFileSync(peaks, '');
  const args = ['--import', `data:text/javascript,${encodeURIComponent(hook)}`, cli, 'check', file];
  const start = performance.now();
  await promisify(execFile)(process.execPath, args);
  const each = [...readFileSync(peaks, 'utf8').matchAll(/VmHWM:\s*(\d+)/g)].map(([, peak]) => Number(peak));
  return { seconds: (performance.now() - start) / 1000, kilobytes: each.reduce((sum, peak) => sum + peak) };
}

async function inChromium(site: string, file: string): Promise<Cost> {
  step('the visualizer to show that it has found no violation', 60_000);
  const browser = await chromium.launch({ executablePath: ensureChromium() });
  const context = await browser.newContext({ reducedMotion: 'reduce' });
  await watchPages(context);
  const page = await context.newPage();
  await page.goto(`${site}lab/`);
  const start = performance.now();
  await page.locator('input[type=file]').setInputFiles(file);
  await page
    .getByText(/No rule is broken|prove no violation/)
    .first()
    .waitFor({ timeout: 0 });
  const seconds = (performance.now() - start) / 1000;
  const { processInfo } = await (await browser.newBrowserCDPSession()).send('SystemInfo.getProcessInfo');
  const peakOf = (id: number): number => Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${id}/status`, 'utf8'))?.[1]);
  const renderers = processInfo.filter(({ type }) => type === 'renderer');
  const kilobytes = Math.max(...renderers.map(({ id }) => peakOf(id)));
  await browser.close();
  return { seconds, kilobytes };
}

export const traces: Measure = async (report, { isSmallest, sizes = [isSmallest ? 0.01 : maxTraceMegabytes] }) => {
  const cli = await compileProgram('toolkit/bin/cli.ts');
  const site = await servePages('demo');
  const file = join(temporaryFolder(), 'trace.jsonl');
  const reportCost = (name: string, { seconds, kilobytes }: Cost): void => {
    report({ name: `${name}: time`, value: seconds, unit: 's', n: 1 });
    report({ name: `${name}: memory`, value: (kilobytes * 1024) / 1e6, unit: 'MB', n: 1 });
  };
  for (const megabytes of sizes) {
    for (const [shape, fieldsAt] of Object.entries(shapes)) {
      writeFileSync(file, traceOf(megabytes, fieldsAt));
      reportCost(`${megabytes} MB, ${shape}, Node`, await inNode(cli, file));
      reportCost(`${megabytes} MB, ${shape}, Chromium`, await inChromium(site, file));
    }
  }
};
