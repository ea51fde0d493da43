import { expect, test } from 'vitest';
import { findRetiredTerms } from '../scripts/shared/retired-terms.ts';

test.each([
  ['Begins the group anew.', ['anew']],
  ['It Knocks in vain.', ['in vain', 'Knocks']],
  ['/** Stops for\n   * good. */', ['for good']],
  ['// The host is turned\n// away.', ['turned away']],
  ['`turned-away`, maxVainBytes, recommended, whoever', []],
])('finds the retired terms in %j', (text, terms) => {
  expect(findRetiredTerms(text).map(({ term }) => term)).toEqual(terms);
});
