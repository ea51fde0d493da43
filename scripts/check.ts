/** `npm run check`: runs all static checks, two at a time, because most use one core. */
import { commandLine } from './shared/command-line.ts';
import { runStep } from './steps.ts';

/** The checks, slowest first. Each is also an npm script. */
const checks = {
  lint: 'types and lint',
  api: 'what users can call',
  starter: 'types and lint of the starter and the templates',
  unused: 'unused code',
  layers: 'import directions',
  rules: 'the tests of each rule',
  paths: 'configured paths',
  words: 'words',
  format: 'format',
};

const help = `Usage: npm run check

Runs these checks, and says how each went:

${Object.entries(checks)
  .map(([name, subject]) => `  npm run check:${name.padEnd(8)}${subject}`)
  .join('\n')}`;

commandLine(help, {});

const waiting = Object.entries(checks);
const lines: string[] = [];
const work = async (): Promise<void> => {
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const [name, subject] = next;
    const command = ['npm', 'run', '--silent', `check:${name}`];
    lines.push(await runStep({ name: `check ${name}`, command, summary: () => subject }));
  }
};
await Promise.all([work(), work()]);
console.log(`\n${lines.join('\n')}`);
