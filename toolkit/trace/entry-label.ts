/** Labels the library's own entries, which would otherwise look like commands without content. */
import type { Entry } from '../../src/core/types.ts';
import { decodeTerms } from '../../src/machine/environment/seal.ts';
import { decodeEntry } from '../../src/machine/log/entries.ts';

/** Returns a text such as `version 1`, `lockout` or `seal: version 1, UTC, de-DE`; undefined for a command. */
export function entryLabel(entry: Entry): string | undefined {
  const content = decodeEntry(entry)?.content;
  switch (content?.kind) {
    case 'upgrade':
    case 'seal':
      return content.terms === undefined ? `version ${content.version}` : sealLabel(content.version, content.terms);
    case 'lockout':
      return content.terms === undefined ? 'lockout' : sealLabel(content.neededFor, content.terms);
    case 'halt':
      return 'lockout';
    case 'minimum':
      return `minimum of copies: ${content.copies}`;
    case 'due-switch':
      return 'enable due';
    case 'receipt':
      return `receipt for ${content.receipt.index}`;
    case 'due':
      return 'due';
    case 'access-control':
      return 'access control';
    // The entries of a bare Raft core have any form, and can look like one without content.
    case 'time':
    case 'command':
    case undefined:
      return undefined;
  }
}

function sealLabel(version: number, terms: Uint8Array): string {
  try {
    const { timeZone, locale } = decodeTerms(terms);
    return `seal: version ${version}, ${timeZone}, ${locale}`;
  } catch {
    return 'malformed seal';
  }
}
