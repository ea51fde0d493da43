/** `npm run check`: runs all static checks, two at a time, because most use one core. */
import { command } from './shared/command-line.ts';
import { runStep } from './steps.ts';

/** The checks, slowest first. Each is also an npm script. */
const checks = {
  lint: 'types and lint',
  api: 'what users can call, and its reference',
  starter: 'types and lint of the starter and the templates',
  unused: 'unused code',
  layers: 'import directions',
  rules: 'the tests of each rule',
  paths: 'configured paths',
  words: 'words',
  format: 'format',
};

const list = Object.entries(checks).map(([name, subject]) => `  npm run check:${name.padEnd(8)}${subject}`);
command('npm run check --', `Runs these checks, and says how each went:\n\n${list.join('\n')}`).parse();

const waiting = Object.entries(checks);
const lines: string[] = [];
const work = async (): Promise<void> => {
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const [name, subject] = next;
    const words = ['npm', 'run', '--silent', `check:${name}`];
    lines.push(await runStep({ name: `check ${name}`, command: words, summary: () => subject }));
  }
};
await Promise.all([work(), work()]);
console.log(`\n${lines.join('\n')}`);
