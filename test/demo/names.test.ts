/** Names of members, as all views show them. */
import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { idOf } from '../../demo/live/class-presence.ts';
import { initialsOf, letterOf, styleOf, plainName, withLetters } from '../../demo/view/names.ts';
import { readTrace } from '../../toolkit/trace/formats/read-trace.ts';

const id = (name: string): NodeId => name as NodeId;

test.each([
  ['n3', 'C', 'C'],
  ['Ann', 'Ann', 'An'],
  ['Ann 2', 'Ann 2', 'A2'],
  ['server1', 'server1', 's1'],
  ['0', 'S0', 'S0'],
  ['דנה', '\u2068דנה\u2069', 'דנ'],
  ['👩🏽‍🚀Ada', '\u2068👩🏽‍🚀Ada\u2069', '👩🏽‍🚀A'],
])('the member %s is displayed as %s, with the initials %s', (name, shown, initials) => {
  expect([letterOf(id(name)), initialsOf(id(name))]).toEqual([shown, initials]);
});

test("a user whose name looks like a simulated member's id (n3) keeps that name", () => {
  expect(plainName(idOf('n3', false))).toBe('n3');
});

test('ids outside n1 to n26 are not converted to letters', () => {
  expect(['n0', 'n26', 'n27', 'n9999999'].map((name) => letterOf(id(name)))).toEqual(['n0', 'Z', 'n27', 'n9999999']);
});

test('n1 and n2 are not converted to letters in a trace from another implementation', () => {
  const { records } = readTrace(JSON.stringify({ process: 'n1', event: 'votes for n2', clock: {} }));
  const described = records.flatMap((record) =>
    record.name === 'Note' && !record.isRemark ? [withLetters(record.text)] : [],
  );
  expect(described).toEqual(['\u2068n1\u2069: \u2068votes for n2\u2069']);
  expect(withLetters('n1 votes for n2')).toBe('A votes for B');
});

test('an event text from another implementation is shown as text, even if it matches a Flotilla message type', () => {
  const sent = { process: 'a', event: 'AppendEntries', clock: { a: 1 } };
  const lines = [sent, { ...sent, process: 'b', clock: { a: 1, b: 1 } }].map((line) => JSON.stringify(line));
  const { records } = readTrace(lines.join('\n'));
  const texts = records.flatMap((record) => (record.name === 'Flight' ? [styleOf(record.msg)?.text] : []));
  expect(texts).toEqual(['a says: AppendEntries']);
});
