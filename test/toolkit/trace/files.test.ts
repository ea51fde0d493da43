/** Tests reading trace files as users save and submit them, through the same code as the visualizer. */
import { readFileSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { withPasted } from '../../../demo/lab/pasted-logs.ts';
import { readFiles } from '../../../demo/lab/read-files.ts';
import { fileInLink, linkTo } from '../../../demo/lab/trace-link.ts';
import { Recording } from '../../../toolkit/trace/recording.ts';
import { election, linesOf, membersAtEnd, messagesIn, notesIn, remarksIn } from './read-traces.ts';

const text = linesOf(...election);
const [stands = '', votes = '', leads = ''] = text.split('\n');
const file = (content: BlobPart, name = 'a.jsonl'): File => new File([content], name);

describe('reading trace files', () => {
  test.each([
    ['CRLF and a byte order mark', `\u{FEFF}${text.replaceAll('\n', '\r\n')}\r\n`, 0],
    ['UTF-16', new Uint8Array(Buffer.from(`\u{FEFF}${text}`, 'utf16le')), 0],
    ['UTF-16 without a byte order mark', new Uint8Array(Buffer.from(text, 'utf16le')), 0],
    ['big-endian UTF-16', new Uint8Array(Buffer.from(`\u{FEFF}${text}`, 'utf16le').swap16()), 0],
    ['byte order marks of concatenated files', text.replaceAll(/^/gm, '\u{FEFF}\n\u{FEFF}'), 0],
    ['blank lines', `\n\n${text.replaceAll('\n', '\n \n')}\n\n`, 0],
    ['a timestamp prefix on each line', text.replaceAll(/^/gm, '2031/01/02 03:04:05 '), 0],
    ['events concatenated without line breaks', text.replaceAll('\n', ''), 0],
    ['a truncated last line', `${text}\n${leads.slice(0, 55)}`, 1],
    ['a line truncated by a restart', `${stands}\n${votes.slice(0, 30)}${votes}\n${leads}`, 1],
    [
      'unrelated output between events',
      `=== RUN Test\n${stands}\n{1 2}\n{"level":"info"}\n${votes}\n7\n${leads}\nPASS`,
      5,
    ],
  ])('tolerates %s', async (_, content, leftOut) => {
    const trace = await readFiles([file(content)]);
    expect(notesIn(trace)).toEqual(['a: stands for election', 'b: votes for a', 'a: leads']);
    expect(messagesIn(trace)).toEqual(['a b', 'b a']);
    const end = leftOut > 1 ? ` and ${leftOut - 1} more` : '';
    const remarks = leftOut === 0 ? [] : [`Skipped lines that are not complete events: a.jsonl, line N${end}.`];
    expect(
      remarksIn(trace)
        .slice(1)
        .map((remark) => remark.replace(/line \d/, 'line N')),
    ).toEqual(remarks);
  });

  test.each([
    ['Windows-1252', (names: string) => Buffer.from(names, 'latin1')],
    ['UTF-8 that ends within a character', (names: string) => Buffer.from(`${names}\né`).subarray(0, -1)],
  ])('keeps accented names apart in %s', async (_, encode) => {
    const names = linesOf(...['é', 'è'].map((process) => ({ process, event: 'starts', clock: {} })));
    const trace = await readFiles([file(new Uint8Array(encode(names)))]);
    expect(membersAtEnd(trace).map(({ id }) => id)).toEqual(['é', 'è']);
  });

  test('keeps values apart that differ only in U+FEFF', async () => {
    const names = ['ab', 'a\u{FEFF}b'];
    const trace = await readFiles([
      file(linesOf(...names.map((process) => ({ process, event: 'starts', clock: {} })))),
    ]);
    expect(membersAtEnd(trace)).toHaveLength(2);
  });

  test.each([
    [{ process: 'a', event: 'starts', clock: {} }, 'Nothing was checked: no event has a "term" above 0.'],
    [{ at: 7, name: 'Note', text: '', nodes: [] }, 'This is a Flotilla recording. It is played, but not checked.'],
  ])('says so if nothing was checked', async (line, remark) => {
    expect(remarksIn(await readFiles([file(linesOf(line))]))).toEqual([remark]);
  });

  // The lines of b prove a violation by themselves.
  test.each(['a', 'c'])('does not pass the lines of server %s alone, of a faulty run', async (server) => {
    const sample = readFileSync(new URL('../../../examples/loggers/buggy-raft.jsonl', import.meta.url), 'utf8');
    const own = sample.split('\n').filter((line) => new RegExp(`"process": ?"${server}"`).test(line));
    const others = ['a', 'b', 'c'].filter((name) => name !== server).join(', ');
    const [summary] = remarksIn(await readFiles([file(own.join('\n'))]));
    expect(summary).toMatch(new RegExp(`^This check is incomplete: events of ${others} are missing`));
  });

  test('says that only one server has events, if nothing names the others', async () => {
    expect(remarksIn(await readFiles([file(stands)]))[0]).toMatch(/^This check is incomplete: only a has events/);
  });

  test('adds a pasted log once, and rejects one without events', async () => {
    const logs = await withPasted(await withPasted([], stands), votes);
    expect(membersAtEnd(await readFiles(logs))).toHaveLength(2);
    expect(await withPasted(logs, `${stands}\n`)).toBe(logs);
    await expect(readFiles(await withPasted(logs, 'no trace'))).rejects.toThrow('Pasted trace 3');
  });

  test('merges several files even if one is truncated and one is empty', async () => {
    const files = [file(`${votes}\n{"process":"b","ev`, 'b'), file('', 'c'), file(`${stands}\n${leads}`, 'a')];
    expect(messagesIn(await readFiles(files))).toEqual(['a b', 'b a']);
  });

  test('accepts a Flotilla recording whose last line is truncated', async () => {
    const note = JSON.stringify({ at: 0, name: 'Note', text: 'begins', nodes: [] });
    expect(notesIn(await readFiles([file(`${note}\n${note.slice(0, 20)}`)]))).toEqual(['begins']);
  });

  test.each([
    [`${votes.slice(0, -1)}\n${votes}`, 'b.jsonl, line 1 is not valid JSON'],
    [`\n${votes.replace('"b":1', '"b":"x"')}`, 'b.jsonl, line 2, "clock.b"'],
  ])('names the file and the line in an error', async (content, message) => {
    await expect(readFiles([file(stands), file(content, 'b.jsonl')])).rejects.toThrow(message);
  });

  test('rejects files that exceed 50 MB in total, without reading them', async () => {
    const megabyte = file(new Uint8Array(1e6));
    const read = vi.spyOn(megabyte, 'arrayBuffer');
    const files = Array<File>(51).fill(megabyte);
    await expect(readFiles(files)).rejects.toThrow('This trace is 51 MB, and the limit is 50 MB.');
    expect(read).not.toHaveBeenCalled();
  });
});

describe('a link that contains a trace', () => {
  const busy = Array.from({ length: 3000 }, (_, i) => ({
    process: 'a',
    event: `takes command ${(i * 7919) % 10_007}`,
    clock: { a: i + 3, b: 1 },
    log: i % 10 === 0 ? Array<number>(i / 10 + 1).fill(1) : undefined,
  }));
  const lines = linesOf(...election, ...busy, { process: 'דנה', event: 'leads', clock: {}, term: 1, role: 'leader' });

  test("has at most 8,000 characters, and preserves the safety violation and the members' states", async () => {
    const trace = await readFiles([file(lines)]);
    const recording = new Recording();
    recording.add(trace.records, 0);
    const link = await linkTo(recording, trace.broken?.at ?? 0);
    expect(link.length).toBeLessThanOrEqual(8000);

    const packed = link.replace('#trace=', '');
    const opened = await readFiles([await fileInLink(packed)]);
    expect(opened.broken?.message).toContain('Election Safety');
    expect(opened.broken).toEqual(trace.broken);
    const shown = membersAtEnd(trace).map(({ id, role, term, vote, log }) => ({
      id,
      role,
      term,
      vote,
      log: { entries: log.entries.slice(-40) },
    }));
    expect(membersAtEnd(opened)).toMatchObject(shown);
    await expect(fileInLink(packed.slice(0, -40))).rejects.toThrow('truncated');
  });
});
