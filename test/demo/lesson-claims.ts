/**
 * Checks the text of a lesson against its simulated run. `lesson-phrases.ts` defines what each phrase claims. A
 * sentence without a known phrase must cite a section or figure of the paper, and every name or number must be covered
 * by a phrase.
 */
import { type Lesson, notationAt } from '../../demo/lessons/lesson.ts';
import type { Beside } from './lesson-facts.ts';
import { phrases } from './lesson-phrases.ts';
import { play } from './played-lesson.ts';

/** Returns the lesson's statements that its run contradicts, and those that no check covers. */
export function faultsOf(lesson: Lesson): readonly string[] {
  let isPaperTold = lesson.setup.asInThePaper === true;
  return play(lesson).flatMap((played, place) => {
    const { say, ask } = played.step;
    isPaperTold ||= say.includes('the paper');
    const atStart = { ...played, drawn: played.described, notation: notationAt(lesson, place, false) };
    const atEnd = { ...played, drawn: played.shown, notation: notationAt(lesson, place, true) };
    const faults = [
      ...faultsIn(say, atStart),
      ...faultsIn(ask?.question ?? '', atStart),
      ...faultsIn(ask?.because ?? '', atEnd),
    ];
    for (const [i, answer] of (ask?.answers ?? []).entries()) {
      const isRight = i === ask?.right;
      const found = isTrue(answer, atEnd);
      if (found === !isRight) faults.push(`${isRight ? 'not right' : 'not wrong'}: ${answer}`);
      // An answer that is correct for the paper's Raft may be marked wrong only after the lesson has mentioned the
      // paper.
      if (isRight || found === null || isPaperTold) continue;
      const paper = played.inThePaper();
      if (paper !== null && isTrue(answer, { ...atEnd, ...paper, drawn: paper.shown }) === true)
        faults.push(`right in the paper: ${answer}`);
    }
    return faults.map((fault) => `${place + 1}. ${fault}`);
  });
}

function faultsIn(text: string, played: Beside): string[] {
  const all = readings(text, played);
  const wrong = all.flatMap((reading) => (reading.isTrue ? [] : [`not so: ${reading.found}`]));
  let rest = text;
  // Phrases can overlap, so each is blanked out in place.
  for (const { found, at } of all) rest = rest.slice(0, at) + '…'.repeat(found.length) + rest.slice(at + found.length);
  const hasSource = / \((?:§[\d.]+|figure \d+)\)/.test(text);
  const unread = rest
    .replaceAll(/ \([^)]*\)/g, '')
    .split(/(?<=[.?!”]) (?=[“A-Z…])/)
    .filter((part) => claim.test(part) || !(hasSource || /…|\?$|^$/.test(part)));
  return [...wrong, ...unread.map((part) => `no check reads: ${part}`)];
}

/** Matches a member name or a number. */
const claim = /\b(?:S\d|[B-E](?!-)|[Tt]wo|[Tt]hree|[Ff]our|[Ff]ive|six|seven|eight|nine|ten|\d[\d.]*)\b/;

/** Returns whether the answer holds in the run, or null if it contains no known phrase. */
function isTrue(answer: string, played: Beside): boolean | null {
  const all = readings(answer, played);
  return all.length === 0 ? null : all.every((reading) => reading.isTrue);
}

interface Reading {
  readonly found: string;
  readonly at: number;
  readonly isTrue: boolean;
}

function readings(text: string, played: Beside): readonly Reading[] {
  return phrases.flatMap(({ pattern, holds }) =>
    [...text.matchAll(pattern)].map((match) => ({
      found: match[0],
      at: match.index,
      isTrue: holds(played, ...match.slice(1)),
    })),
  );
}
