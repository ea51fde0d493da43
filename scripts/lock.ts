/** `npm run check:lock`: checks that the lock file works on other machines. */
import { readFileSync } from 'node:fs';
import { command } from './shared/command-line.ts';

command('npm run check:lock --', 'Checks that package-lock.json has no download URLs.').parse();

if (/"resolved": "[^"]*:\/\//.test(readFileSync('package-lock.json', 'utf8'))) {
  console.error(
    'package-lock.json has download URLs. Remove them with `npm install --omit-lockfile-registry-resolved`.',
  );
  process.exit(1);
}
console.log('package-lock.json has no download URLs.');
