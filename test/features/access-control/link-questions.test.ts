/** An answer about a personal link counts only for the question that the user has read. */
import { expect, test } from 'vitest';
import {
  enrolQuestion,
  LinkQuestions,
  type Question,
} from '../../../src/features/access-control/personal/link-questions.ts';
import { noKeys } from '../../../src/identity/stored-keys.ts';
import type { PersonId } from '../../../src/ids.ts';

const ann = { id: 'ann' as PersonId, name: 'Ann', role: 'owner' };
const ben = { id: 'ben' as PersonId, name: 'Ben', role: 'owner' };
const enrol = enrolQuestion(ann, false, undefined);
const recover: Question = { ...enrol, kind: 'recover', source: ben };
const never = (): Promise<void> => new Promise(() => undefined);

test('a consent holds for one user, one step and one source', async () => {
  const questions = new LinkQuestions(() => true);
  await questions.ask(enrol, never);
  await questions.ask(recover, never);
  const others: Question[] = [
    { ...enrol, user: ben },
    { ...enrol, kind: 'recover' },
    { ...recover, source: ann },
  ];
  expect([enrol, recover].map((question) => questions.answerTo(question))).toEqual([true, true]);
  expect(others.map((question) => questions.answerTo(question))).toEqual([undefined, undefined, undefined]);
});

test('a consent is used only once', async () => {
  const questions = new LinkQuestions(() => true);
  await questions.ask(recover, never);
  expect([questions.takeConsent(recover), questions.takeConsent(recover)]).toEqual([true, false]);
});

test.each([false, undefined, 'no', {}])('the answer %o is a refusal, and stays one', async (answer) => {
  const questions = new LinkQuestions(() => answer as boolean);
  await questions.ask(recover, never);
  expect([questions.takeConsent(recover), questions.answerTo(recover)]).toEqual([false, false]);
});

test('an answer to an obsolete question is ignored', async () => {
  const { promise: answer, resolve: confirm } = Promise.withResolvers<boolean>();
  const questions = new LinkQuestions(() => answer);
  await questions.ask(recover, () => Promise.resolve());
  confirm(true);
  await answer;
  expect(questions.answerTo(recover)).toBeUndefined();
});

test('the question warns that a browser is dropped only if one is', () => {
  const warns = (drops: boolean): boolean =>
    enrolQuestion(ann, drops, undefined).paragraphs.join().includes('too many');
  expect([warns(true), warns(false)]).toEqual([true, false]);
});

test.each([
  [{ isOut: true }, 'not saved are discarded'],
  [{ isOut: true, isUnlisted: true }, 'that text is deleted'],
])('the question names the work that a browser with %o loses', (standing, warning) => {
  expect(enrolQuestion(ann, false, { ...noKeys, ...standing }).paragraphs.join()).toContain(warning);
});
