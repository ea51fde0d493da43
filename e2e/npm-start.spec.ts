/** Tests that `npm start` works without the internet. */
import { expectNoOutsideHost } from './contacts.ts';
import { test } from './fixtures.ts';
import { withNpmStart } from './npm-start.ts';

test('the pages of `npm start` contact no outside host @long', async ({ browser }) => {
  await withNpmStart((address) => expectNoOutsideHost(browser, address));
});
