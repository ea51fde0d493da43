/**
 * Edits the real declarations of release 0.9.0, and checks which additions `npm run check:api` refuses.
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { findBreaks } from '../../scripts/api/breaks.ts';
import { type Declarations, programOf } from '../../scripts/api/declarations.ts';
import { decompress } from '../released/archives.ts';

type Addition = readonly [file: string, name: string, text: string];

const released = JSON.parse(new TextDecoder().decode(decompress('0f70c17e', 'api.br'))) as Declarations;

/** Inserts each text at the start of the named declaration's body. */
function breaksAfter(additions: readonly Addition[]): readonly string[] {
  const files = { ...released.files };
  for (const [file, name, text] of additions) {
    const path = `src/${file}.d.ts`;
    const start = new RegExp(`(interface|class) ${name}\\b.*\\{|type ${name} =`);
    const source = files[path] ?? '';
    expect(source).toMatch(start);
    files[path] = source.replace(start, `$& ${text}`);
  }
  const edited = { ...released, name: 'edited', files };
  return findBreaks(programOf([released, edited]), released, edited, { freezesResults: true });
}

test('refuses a required member of a result, a kind in a union, and any key of a result', () => {
  const breaks = breaksAfter([
    ['react/index', 'MachineHooksWithPredictions', 'useReact(): void;'],
    ['vue/index', 'MachineHooks', 'useVue(): void;'],
    ['svelte/index', 'MachineHooks', 'useSvelte(): void;'],
    ['group/split', 'GroupCopy', 'added: number;'],
    ['errors', 'RaftErrorCode', "'ADDED' |"],
    ['group/status', 'GroupStatus', 'added?: number;'],
    ['group/status', 'ServerStatus', 'added?: number;'],
    ['group/status', 'LinkStatus', 'added?: number;'],
    ['group/split', 'GroupCopy', 'optional?: number;'],
    ['sync/types', 'SyncStatus', 'added?: number;'],
    ['sync/types', 'DraftText', 'added?: number;'],
    ['sync/types', 'LostChange', 'added: number;'],
  ]);
  for (const expected of [
    'flotilla/react: MachineHooksWithPredictions.useReact is new and required',
    'flotilla/vue: MachineHooks.useVue is new and required',
    'flotilla/svelte: MachineHooks.useSvelte is new and required',
    'flotilla: GroupCopy.added is new and required',
    'flotilla: RaftErrorCode may now be "ADDED"',
    'flotilla: Group.status().added is a new key',
    'flotilla: Group.status().server.added is a new key',
    'flotilla: Group.status().link.added is a new key',
    'flotilla: GroupCopy.optional is a new key',
    'flotilla: SyncStatus.added is a new key',
    'flotilla: DraftText.added is a new key',
    'flotilla: LostChange.added is new and required',
  ])
    expect.soft(breaks).toContain(expected);
});

test('accepts a new option, a new key of a notice, and a new member of a class with private fields', () => {
  const breaks = breaksAfter([
    ['host/opening-options', 'OpeningOptions', 'added?: number;'],
    ['machine/machine-options', 'MachineOptions', 'added?: number;'],
    ['sync/types', 'SyncOptions', 'added?: number;'],
    ['sync/types', 'SyncNotice', 'added?: number;'],
    ['sync/types', 'NoticeChoice', 'added?: number;'],
    ['sync/texts', 'SyncTexts', 'added?: string;'],
    ['group/group', 'Group', 'added(): void; get addedCount(): number;'],
  ]);
  expect(breaks).toEqual([]);
});
