/**
 * Ranking for the site's search. VitePress sends these functions to the browser as source text, so they must not refer
 * to anything outside their own bodies.
 */
import type { DefaultTheme } from 'vitepress';

export const search: DefaultTheme.LocalSearchOptions = {
  miniSearch: {
    searchOptions: {
      boost: { title: 8, titles: 2, text: 1 },
      // Short words have too many near neighbours: TURN would find "return", and "lock" would find "clock".
      fuzzy: (term) => (term.length > 6 ? 0.15 : false),
      // Terms match as prefixes, so searching for the stem too lets "authenticate" find "Authentication".
      processTerm: (word) => {
        const term = word.toLowerCase();
        if (/^(a|an|the|to|of|in|on|for|with|and|is|do|i|my|how)$/.test(term)) return null;
        if (/^\w{3,}[^aeiou]y$/.test(term)) return [term, `${term.slice(0, -1)}i`]; // retry, retries
        const stem = term.replace(/(?<=\w{4})(ions?|ing|ence|ent|ies|ed|es?|s)$/, '');
        return stem === term ? term : [term, stem];
      },
      // Guides rank above reference pages, and those above internals, generated declarations and source code.
      boostDocument: (id: string) => {
        if (/\/(code|examples|reference)\/|\/(changelog|contributing)\.html/.test(id)) return 0.1;
        // The index of a book only repeats the titles of its pages.
        if (/\/(guides|server|raft|teaching)\/#/.test(id)) return 0.1;
        if (/\/internals\/|\/architecture\.html/.test(id)) return 0.3;
        return /\/(api|glossary)\.html/.test(id) ? 0.6 : 1;
      },
    },
  },
};
