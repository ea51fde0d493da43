import { isValidElement } from 'react';
import { expect, test } from 'vitest';
import { withLinks } from '../../demo/chat/messages.tsx';

/** Returns the links in a text: the URL, or `[label, URL]` if the two differ. */
const linksIn = (text: string): unknown[] =>
  withLinks(text)
    .filter((part) => isValidElement<{ href: string; children: string }>(part))
    .map(({ props: { href, children } }) => (href === children ? href : [children, href]));

test.each([
  ['https://example.org', [['https://example.org', 'https://example.org/']]],
  [
    '(see https://example.org/Raft_(algorithm)), and HTTP://example.org/b?c=d#e!',
    ['https://example.org/Raft_(algorithm)', ['HTTP://example.org/b?c=d#e', 'http://example.org/b?c=d#e']],
  ],
  // A Cyrillic look-alike letter and a right-to-left override.
  ['https://еxample.org/', ['https://xn--xample-2of.org/']],
  ['https://example.org/\u202Egpj.exe', ['https://example.org/%E2%80%AEgpj.exe']],
  ['https://bank.example@example.org/', []],
  ['javascript:alert(1) data:text/html,x https:// file:///etc/passwd', []],
])('only http(s) URLs become links, and their labels cannot disguise the target: %s', (text, links) => {
  expect(linksIn(text)).toEqual(links);
});
