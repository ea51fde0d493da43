/**
 * Makes the kit's declarations use whichever of Playwright's two packages a project has, as
 * `toolkit/playwright/installed-playwright.ts` does at run time. The source cannot express this, because the compiler
 * omits line comments from declarations.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const eitherPackage = ['@playwright/test', 'playwright/test']
  .map((name) => `// @ts-ignore A project needs only one of these packages.\nexport * from '${name}';\n`)
  .join('');

export function redirectPlaywrightTypes(folder: string): void {
  for (const name of readdirSync(folder).filter((each) => each.endsWith('.d.ts'))) {
    const file = join(folder, name);
    const text = readFileSync(file, 'utf8');
    writeFileSync(file, text.replaceAll(/from 'playwright(\/test)?'/g, "from './playwright-types.js'"));
  }
  writeFileSync(join(folder, 'playwright-types.d.ts'), eitherPackage);
}
