/** Tests that the lessons on the Raft paper's figures reproduce the paper's logs, servers and terms. */
import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import type { Lesson } from '../../demo/lessons/lesson.ts';
import {
  figure10,
  figure11,
  figure2,
  figure6,
  figure7,
  figure8,
  figure8Broken,
} from '../../demo/lessons/paper-figures.ts';
import { rulesAt } from '../../demo/lessons/paper-rules.ts';
import { rehearse } from '../../demo/lessons/rehearsal.ts';
import type { Picture } from '../../toolkit/trace/picture.ts';

interface End {
  readonly picture: Picture;
  /** The terms of all entries, for each member in order. */
  readonly terms: readonly string[];
  readonly harm: string | null;
}

/** Plays the lesson, and returns the state at the end of each step. */
function endsOf(lesson: Lesson): readonly End[] {
  const ends: End[] = [];
  rehearse(lesson, ({ end }, recording) => {
    const picture = recording.pictureAt(end);
    const terms = [...picture.members.values()].map(({ log }) => log.entries.map(({ term }) => term).join(' '));
    const harm = recording.records.find((record) => record.name === 'Note' && record.text.includes('is lost'));
    ends.push({ picture, terms, harm: harm?.name === 'Note' ? harm.text : null });
  });
  return ends;
}

const leadersIn = ({ members }: Picture): readonly string[] =>
  [...members.values()].flatMap(({ id, role, term }) => (role === 'leader' ? [`${id} leads ${term}`] : []));
const commitOf = (end: End | undefined, member: string): number | undefined =>
  end?.picture.members.get(member as NodeId)?.commit;

test('figure 2 lists the rules that a member applied in each step', () => {
  const followed: (readonly string[])[] = [];
  rehearse(figure2, ({ end }, recording) => {
    followed.push([...rulesAt(recording, 'S1' as NodeId, end)]);
  });
  expect(followed[0]).toContain('win');
  expect(followed[1]).toEqual(expect.arrayContaining(['agreed', 'commit', 'apply']));
  expect(followed[1]).not.toContain('cut');
});

test('figure 6 has the logs of the paper, committed up to entry 7', () => {
  const [, end] = endsOf(figure6);
  expect(end?.terms).toEqual(['1 1 1 2 3 3 3 3', '1 1 1 2 3', '1 1 1 2 3 3 3 3', '1 1', '1 1 1 2 3 3 3']);
  expect(commitOf(end, 'S1')).toBe(7);
});

test('figure 7 ends with equal logs', () => {
  const ends = endsOf(figure7);
  expect(ends.at(-1)?.terms).toEqual(Array(7).fill('1 1 1 4 4 5 5 6 6 6 8'));
  expect(ends.map(({ harm }) => harm)).toEqual([null, null, null, null]);
});

test("figure 8 has the paper's logs at each stage, and loses no committed entry", () => {
  const ends = endsOf(figure8);
  expect(ends.map(({ terms }) => terms)).toEqual([
    ['1 2', '1 2', '1', '1', '1'],
    ['1 2', '1 2', '1', '1', '1 3'],
    ['1 2 4', '1 2', '1 2', '1', '1 3'],
    ['1 3', '1 3', '1 3', '1 3', '1 3'],
    ['1 2 4', '1 2 4', '1 2 4', '1', '1 3'],
  ]);
  expect(ends.map(({ picture }) => leadersIn(picture))).toEqual([
    ['S1 leads 2'],
    ['S5 leads 3'],
    ['S1 leads 4'],
    ['S5 leads 5'],
    [],
  ]);
  expect(ends.map(({ harm }) => harm)).toEqual([null, null, null, null, null]);
});

test('figure 8 loses a committed entry if entries of earlier terms are committed by counting replicas', () => {
  const ends = endsOf(figure8Broken);
  expect(commitOf(ends[1], 'S1')).toBe(2);
  expect(ends.at(-1)?.terms).toEqual(['1 2 4', '1 3', '1 3', '1 3', '1 3']);
  expect(ends.map(({ harm }) => harm)).toEqual([
    null,
    null,
    '“x = 2” was committed as entry 2, and is lost: S5 has committed “x = 3” in its place.',
  ]);
});

test('figure 10 has two leaders in one term, who both commit', () => {
  const [, , elected, written] = endsOf(figure10);
  expect(elected && leadersIn(elected.picture)).toEqual(['S1 leads 2', 'S5 leads 2']);
  expect(written?.harm).toContain('is lost');
  expect(written?.harm).toContain('Its client had been told “done”.');
});

test('figure 11 goes from C-old over C-old,new to C-new', () => {
  const lists = endsOf(figure11).map(({ picture }) => {
    const { voters = [], outgoing = [] } = picture.members.get('S1' as NodeId) ?? {};
    return [voters.join(' '), outgoing.join(' ')];
  });
  expect(lists).toEqual([
    ['S1 S2 S3', ''],
    ['S1 S2 S3 S4 S5', 'S1 S2 S3'],
    ['S1 S2 S3 S4 S5', ''],
  ]);
});
