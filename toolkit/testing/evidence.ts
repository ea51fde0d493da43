/** Keeps the data behind a failure whole, because a message shows only the part that matters. */
import { inspect } from 'node:util';
import { unabridged } from './difference.ts';

/** A file for the output folder of a failed test. */
export interface EvidenceFile {
  readonly name: string;
  /** Formats the content. It is only called if the test fails. */
  readonly text: () => string;
}

/** A worker runs one test at a time, so whatever is found belongs to that test. */
let collected: EvidenceFile[] | null = null;

/** Starts to collect the evidence of a test. Returns a function that stops, and returns the files. */
export function collectEvidence(): () => readonly EvidenceFile[] {
  const files: EvidenceFile[] = [];
  collected = files;
  return () => {
    collected = null;
    return files;
  };
}

/** A test that retries a failing wait in a loop would otherwise keep every state. */
const maxFiles = 10;

export function addEvidenceFile(name: string, text: () => string): void {
  collected?.push({ name, text });
  if (collected !== null && collected.length > maxFiles) collected.shift();
}

/**
 * Gives an error or a verdict the property `evidence`, and keeps that for the test's output folder. The property is not
 * enumerable, because tests compare whole verdicts.
 */
export function withEvidence<Failure extends object>(failure: Failure, fileName: string, evidence: object): Failure {
  addEvidenceFile(fileName, () => inspect(evidence, { ...unabridged, breakLength: 120 }));
  return Object.defineProperty(failure, 'evidence', { value: evidence, configurable: true });
}

/** Returns the `evidence` of an error or a verdict, if it has any, for spreading into whatever wraps it. */
export function evidenceOf(failure: unknown): { readonly evidence?: unknown } {
  const { evidence } = Object(failure) as { readonly evidence?: unknown };
  return evidence === undefined ? {} : { evidence };
}

/** Gives an error the evidence of the error or verdict that it reports. */
export function withEvidenceOf(cause: unknown, error: Error): Error {
  const { evidence } = evidenceOf(cause);
  return evidence === undefined ? error : Object.defineProperty(error, 'evidence', { value: evidence });
}
