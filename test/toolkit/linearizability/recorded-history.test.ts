/** Tests `parseHistory` with files in different encodings and formats, including those of Jepsen and Porcupine. */
import { describe, expect, test } from 'vitest';
import { explainVerdict } from '../../../toolkit/linearizability/explanation.ts';
import type { Json, NamedInput } from '../../../toolkit/linearizability/history.ts';
import { keyValueModel } from '../../../toolkit/linearizability/key-value-model.ts';
import { checkLinearizable } from '../../../toolkit/linearizability/linearizability.ts';
import { parseHistory } from '../../../toolkit/linearizability/recorded-history.ts';
import type { Model } from '../../../toolkit/linearizability/sequential-model.ts';
import { textModel } from '../../../toolkit/linearizability/text-model.ts';

const line = (operation: string, value: unknown, result: unknown, invoked: number, returned: number | null): string =>
  JSON.stringify({ client: 'zoë', operation, key: 'x', value, result, invoked, returned });

/** A read of the old value after the new one. */
const staleRead = [line('put', 'é', null, 1, 2), line('put', 'b', null, 3, 4), line('get', null, 'é', 5, 6)];
const lines = staleRead.join('\n');

const verdict = (text: string | Uint8Array): string =>
  checkLinearizable(keyValueModel, parseHistory(text, keyValueModel)).verdict;
const refused = (message: string): unknown =>
  expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) as string });

describe('parseHistory', () => {
  const wide = Buffer.from(`\uFEFF${lines}`, 'utf16le');
  test.each<[string, string | Uint8Array]>([
    ['as bytes', Buffer.from(lines)],
    ['with a byte order mark', `\uFEFF${lines}`],
    ['with a byte order mark in the middle, as in concatenated files', lines.replace('\n', '\n\uFEFF')],
    ['in UTF-16', wide],
    ['in big-endian UTF-16', Buffer.from(wide).swap16()],
    ['in UTF-16 without a byte order mark', wide.subarray(2)],
    ['with CRLF line endings', `${staleRead.join('\r\n')}\r\n`],
    ['with a brace inside a string', lines.replace('"b"', '"}"')],
    ['as an array', `[${staleRead.join()}]`],
    [
      'as a multi-line array',
      JSON.stringify(
        staleRead.map((one) => JSON.parse(one) as unknown),
        null,
        2,
      ),
    ],
  ])('reads a file %s', (_, file) => {
    const history = parseHistory(file, keyValueModel);
    expect(history).toHaveLength(3);
    expect(checkLinearizable(keyValueModel, history)).toMatchObject({ verdict: 'violated', operation: history[2] });
  });

  test.each([
    ['that is empty', '', 'no operation'],
    ['that has an empty list', '\uFEFF[\n]', 'no operation'],
    ['whose array is truncated', `[${staleRead.join(',\n')}`, 'not closed after line 3'],
    [
      'whose last line is truncated',
      lines.slice(0, lines.lastIndexOf('"key') + 3),
      'line 3 is not valid JSON: it is cut off',
    ],
    ['in a legacy encoding', Buffer.from(lines, 'latin1'), 'the history cannot be read'],
    ['that contains the Python literal None', lines.replace('null', 'None'), 'line 1 is not valid JSON'],
    ['in UTF-16 that was decoded as UTF-8', Buffer.from(lines, 'utf16le').toString(), 'pass the bytes of the file'],
    [
      'with an invalid result inside an array',
      `[${staleRead.join()},${line('put', 1, 'OK', 7, 8)}]`,
      'line 1, record 4: the result of put',
    ],
  ])('rejects a file %s', (_, file, message) => {
    expect(() => parseHistory(file, keyValueModel)).toThrow(refused(message));
  });
});

describe('parseHistory reports the line of a result that has the wrong type for its operation', () => {
  test.each([
    ['put', 'a', 'OK', 'the result of put must be null, not "OK"'],
    ['cas', [null, 1], null, 'the result of cas must be true or false, not null'],
    ['append', 'a', null, 'the result of append must be a list, not null'],
    ['get', null, true, 'the result of get must be null or text or a number or a list, not true'],
  ])('%s', (operation, value, result, message) => {
    const wrong = `${line('get', null, null, 1, 2)}\n${line(operation, value, result, 3, 4)}`;
    expect(() => parseHistory(wrong, keyValueModel)).toThrow(refused(`line 2: ${message}`));
  });
});

describe('a history written for a different model', () => {
  test('is rejected with the name of the built-in model that accepts it', () => {
    expect(() => parseHistory(line('append', 'a', null, 1, 2), keyValueModel)).toThrow(refused('for textModel'));
    expect(() => parseHistory(line('cas', [null, 1], true, 1, 2), textModel)).toThrow(refused('for keyValueModel'));
  });

  test('is rejected if no built-in model has its operation, but can be read with a custom model', () => {
    const file = [1, 2].map((id) => `{:process ${id} :type :invoke :f :lock} {:process ${id} :type :ok :f :lock}`);
    expect(() => parseHistory(file.join('\n'), keyValueModel)).toThrow(refused('has "lock": write a model'));
    const lock: Model<boolean, NamedInput, Json> = {
      initial: false,
      step: (isHeld) => ({ state: true, output: isHeld ? 'held' : null }),
    };
    expect(checkLinearizable(lock, parseHistory(file.join('\n'), lock))).toHaveProperty('verdict', 'violated');
  });
});

describe('numbers that lose precision in JavaScript', () => {
  const stale = (one: string, other: string): string =>
    [line('put', 1, null, 1, 2), line('put', 2, null, 3, 4), line('get', null, 1, 5, 6)]
      .join('\n')
      .replaceAll(/(value|result)":1/g, `$1":${one}`)
      .replace('value":2', `value":${other}`);

  test.each([
    ['9223372036854775807', '9223372036854775806'],
    ['-9007199254740993', '-9007199254740992'],
    ['0.12345678901234567', '0.12345678901234568'],
    ['1e400', '1e500'],
  ])('are compared exactly: %s and %s', (one, other) => {
    expect(verdict(stale(one, other))).toBe('violated');
    expect(verdict(stale(one, one))).toBe('linearizable');
  });

  test('are rejected by parseHistory when it is called without a model', () => {
    expect(() => parseHistory(stale('9223372036854775807', '1'))).toThrow(refused('line 1.value: 9223372036854775807'));
  });

  test('are rejected by the checker in a history that did not come from parseHistory', () => {
    const history = [
      { client: 1, key: 'x', input: { operation: 'get', value: null }, invoked: 1, returned: 2 } as const,
    ];
    const rounded = history.map((one) => ({ ...one, output: 2 ** 60 }));
    expect(() => checkLinearizable(keyValueModel, rounded)).toThrow(refused('beyond 2^53'));
  });

  test('stay exact as timestamps, which are made relative to the earliest one', () => {
    const late = lines.replaceAll(/(invoked|returned)":/g, '$1":176000000000000000');
    expect(parseHistory(late, keyValueModel).map(({ invoked, returned }) => [invoked, returned])).toEqual([
      [0, 1],
      [2, 3],
      [4, 5],
    ]);
  });

  test('keep their order as timestamps, even far from the earliest one', () => {
    const late = lines.replaceAll(/(invoked|returned)":/g, '$1":176000000000000000');
    expect(verdict(`${line('get', null, null, 0, 0)}\n${late}`)).toBe('violated');
  });
});

describe('Jepsen events', () => {
  const event = (process: number | string, type: string, f: string, value: unknown): string =>
    JSON.stringify({ process, type, f, value, time: 1 });
  const events = [
    event(0, 'invoke', 'write', 1),
    event('nemesis', 'info', 'partition', null),
    event(0, 'ok', 'write', 1),
    event(1, 'invoke', 'cas', [1, 2]),
    event(2, 'invoke', 'cas', [1, 3]),
    event(1, 'fail', 'cas', [1, 2]),
    event(2, 'info', 'cas', [1, 3]),
    event(3, 'invoke', 'read', null),
    event(4, 'invoke', 'write', 4),
    event(3, 'ok', 'read', 3),
  ];
  const edn = (json: string): string =>
    json
      .replaceAll(/"(\w+)":/g, ' :$1 ')
      .replaceAll(/"(\w+)"/g, ':$1')
      .replaceAll('null', 'nil')
      .replaceAll(',', ' ');

  const columns = (json: string): string => {
    const { process, type, f, value } = JSON.parse(json) as Record<string, unknown>;
    const name = typeof process === 'string' ? `:${process}` : String(process);
    return `INFO  jepsen.util - ${name}\t:${String(type)}\t:${String(f)}\t${JSON.stringify(value)}`;
  };

  test.each<[string, (events: readonly string[]) => string]>([
    ['JSON', (all) => all.join('\n')],
    ['EDN', (all) => all.map(edn).join('\n')],
    ['EDN with tags in a list', (all) => `; run 7\n(${all.map((one) => `#jepsen.history.Op${edn(one)}`).join('\n')})`],
    ['log columns', (all) => `INFO jepsen.core - Running test\n${all.map(columns).join('\n')}`],
    ['log columns with CR line endings', (all) => all.map(columns).join('\r')],
    ...['INFO [2031-01-02 10:00:00,123] jepsen worker 0 - jepsen.util', '[worker 0] jepsen.util:', ''].map(
      (start): [string, (events: readonly string[]) => string] => [
        `columns after "${start}"`,
        (all) => `${all.map((one) => columns(one).replace(/.* -/, start)).join('\n')}\n {:op {:type :ok :f :read}}`,
      ],
    ),
    [
      'space-separated log columns with error messages',
      (all) =>
        all
          .map((one) => columns(one).replaceAll('\t', '  ') + (one.includes('invoke') ? '' : '  lost: n1 ("n2'))
          .join('\n'),
    ],
    [
      'EDN with exceptions',
      (all) => {
        const via = '{:type java.io.IOException :at [a.b$c invoke "c.clj" 7] :data #object[a.B 0x1f "}"]}';
        return all.map((one) => edn(one).replace('}', ` :rate 1/3 :wait ##Inf :exception {:via [${via}]}}`)).join('\n');
      },
    ],
    [
      'EDN with an event commented out',
      (all) => `[#_${edn(event(9, 'invoke', 'write', 2))} ${all.map(edn).join('\n')}]`,
    ],
  ])('are parsed from %s, dropping :fail operations and keeping :info operations as pending', (_, write) => {
    const history = parseHistory(write(events), keyValueModel);
    expect(history.map(({ client, input, output }) => [client, input.operation, input.value, output])).toEqual([
      [0, 'put', 1, null],
      [2, 'cas', [1, 3], null],
      [3, 'get', null, 3],
      [4, 'put', 4, null],
    ]);
    expect(history.map(({ returned }) => returned === null)).toEqual([false, true, false, true]);
    expect(checkLinearizable(keyValueModel, history)).toEqual({ verdict: 'linearizable' });
    expect(verdict(write([...events.slice(0, -1), event(3, 'ok', 'read', 2)]))).toBe('violated');
  });

  test("may have :timed-out in place of a value, and may repeat a read's result in its invocation", () => {
    const file = [
      ':nemesis :invoke :cut nil',
      '0 :invoke :write 1',
      '0 :info :write :timed-out',
      '1 :invoke :read nil',
      '1 :fail :read :timed-out',
      '1 :invoke :read 1',
      '1 :ok :read 1',
    ];
    expect(parseHistory(file.join('\n'), keyValueModel)).toMatchObject([
      { input: { operation: 'put', value: 1 }, returned: null },
      { input: { operation: 'get', value: null }, output: 1 },
    ]);
  });

  test('may have a number as the key', () => {
    const file =
      '{:process 0 :type :invoke :f :put :key 7 :value "a"} {:process 0 :type :ok :f :put :key 7 :value "a"}';
    expect(parseHistory(file, textModel)).toMatchObject([{ key: '7', output: null, returned: 2 }]);
  });

  test('of a multi-register test carry the key inside the value', () => {
    const file = [
      event(0, 'invoke', 'write', [7, 1]),
      event(0, 'ok', 'write', [7, 1]),
      event(0, 'invoke', 'cas', ['b', [1, 2]]),
      event(0, 'info', 'cas', ['b', [1, 2]]),
      event(1, 'invoke', 'read', [7, null]),
      event(1, 'ok', 'read', [7, 1]),
    ];
    expect(parseHistory(file.join('\n'), keyValueModel)).toMatchObject([
      { key: '7', input: { operation: 'put', value: 1 } },
      { key: 'b', input: { operation: 'cas', value: [1, 2] } },
      { key: '7', output: 1 },
    ]);
  });

  test('keep their original operation names and values when parsed without a model', () => {
    const [, answer] = parseHistory(
      events
        .slice(3, 5)
        .concat(event(2, 'ok', 'cas', [1, 3]))
        .join('\n'),
    );
    expect(answer).toMatchObject({ input: { operation: 'cas', value: [1, 3] }, output: [1, 3] });
  });

  test.each([
    ['a completion without an invocation', [event(0, 'ok', 'read', 1)], 'line 1: process 0 reports "ok"'],
    [
      'two concurrent invocations by one process',
      [event(0, 'invoke', 'read', null), event(0, 'invoke', 'read', null)],
      'line 2: process 0',
    ],
    ['an unknown type', [event(0, 'invoke', 'read', null), event(0, 'done', 'read', 1)], 'line 2.type must be invoke'],
    ['only nemesis events', [event('nemesis', 'info', 'kill', null)], 'no operation'],
    ['two values in a column', ['0 :invoke :write 1 5'], 'line 1 is not a Jepsen event: 1 5 is more than one'],
    [
      'an unmatched bracket',
      ['{:process 0 :type :invoke :f :read :value ]}'],
      'line 1 is not valid EDN: ] is not a valid value',
    ],
    ['an invalid result', [event(0, 'invoke', 'read', null), event(0, 'ok', 'read', { a: 1 })], 'line 2: '],
  ])('are rejected if they contain %s', (_, file, message) => {
    expect(() => parseHistory(file.join('\n'), keyValueModel)).toThrow(refused(message));
  });
});

describe('Porcupine operations', () => {
  const go = (Op: unknown, Value: unknown, Call: number, Output: unknown, Return: number): object => ({
    ClientId: 3,
    Input: { Op, Key: 'x', Value },
    Call,
    Output,
    Return,
    Metadata: null,
  });

  test('with numeric Op codes are parsed as get, put and append for textModel', () => {
    const operations = [
      go(0, '', 1, { Value: '' }, 2),
      go(1, 'a', 3, { Value: '' }, 4),
      go(2, 'b', 5, { Value: '' }, 6),
      go(0, '', 7, { Value: 'ab' }, 8),
    ];
    const history = parseHistory(JSON.stringify(operations), textModel);
    expect(history.map(({ input, output }) => [input.operation, input.value, output])).toEqual([
      ['get', null, ''],
      ['put', 'a', null],
      ['append', 'b', null],
      ['get', null, 'ab'],
    ]);
    expect(checkLinearizable(textModel, history)).toEqual({ verdict: 'linearizable' });
    expect(checkLinearizable(textModel, history.slice(0, 2).concat(history.slice(3)))).toHaveProperty(
      'verdict',
      'violated',
    );
  });

  test("may return Go's zero value for a register that was never written", () => {
    const register = (found: number): string =>
      [go('Get', 0, 1, 0, 2), go('Put', 5, 3, 0, 9), go('Get', 0, 4, 5, 5), go('Get', 0, 6, found, 7)]
        .map((one) => JSON.stringify(one))
        .join('\n');
    expect(verdict(register(5))).toBe('linearizable');
    expect(verdict(register(0))).toBe('violated');
    const zeroWritten = [go('Put', 0, 1, 0, 2), go('Get', 0, 3, 0, 4)];
    expect(verdict(JSON.stringify(zeroWritten))).toBe('linearizable');
  });

  test("keep a read result of 0 if the model's initial value is 0", () => {
    const fromZero = { ...keyValueModel, initial: 0 };
    expect(parseHistory(JSON.stringify([go('Get', 0, 1, 0, 2)]), fromZero)).toMatchObject([{ output: 0 }]);
  });

  test('may be events: a call and a return with the same Id', () => {
    const call = (Id: number, Op: number, Value: string): string =>
      JSON.stringify({ ClientId: Id, Kind: false, Value: { Op, Key: 'x', Value }, Id });
    const answer = (Id: number, Value: string): string =>
      JSON.stringify({ ClientId: Id, Kind: true, Value: { Value }, Id });
    const file = [call(5, 1, 'a'), call(6, 2, 'b'), call(7, 0, ''), answer(7, 'ab'), answer(5, '')];
    expect(parseHistory(file.join('\n'), textModel)).toMatchObject([
      { client: 5, key: 'x', input: { operation: 'put', value: 'a' }, output: null, invoked: 1, returned: 5 },
      { input: { operation: 'append', value: 'b' }, output: null, invoked: 2, returned: null },
      { input: { operation: 'get', value: null }, output: 'ab', invoked: 3, returned: 4 },
    ]);
    expect(() => parseHistory(answer(1, ''), textModel)).toThrow(refused('line 1: the return with Id 1'));
    expect(() => parseHistory(call(1, 0, '').repeat(2), textModel)).toThrow(
      refused('is already in use by the pending call at line 1'),
    );
  });

  test('are rejected if Go has serialized their input without fields', () => {
    const empty = JSON.stringify({ ClientId: 0, Input: {}, Call: 1, Output: {}, Return: 2 });
    expect(() => parseHistory(empty, keyValueModel)).toThrow(refused('line 1.Input has no "Op"'));
  });
});

test('a violation message lists the operations that overlap the failing one, and a few earlier ones', () => {
  const puts = Array.from({ length: 900 }, (_, place) => line('put', place, null, place, place + 3.5));
  const history = parseHistory([...puts, line('get', null, 'never', 700, 703)].join('\n'), keyValueModel);
  const text = explainVerdict(checkLinearizable(keyValueModel, history)).split('\n');
  expect(text[0]).toMatch(/^not linearizable: "x" was \d+ or .* or another, and no order/);
  expect(text.slice(1)).toEqual([
    ...Array.from({ length: 8 }, (_, place) => `  client zoë, ${693 + place} to ${696.5 + place}: put ${693 + place}`),
    '> client zoë, 700 to 703: get => "never"',
    ...[701, 702, 703].map((place) => `  client zoë, ${place} to ${place + 3.5}: put ${place}`),
  ]);
});

test('a violation message elides the middle of a long value', () => {
  const lines = [line('put', `a${'b'.repeat(5000)}c`, null, 1, 2), line('get', null, '', 3, 4)];
  const text = explainVerdict(checkLinearizable(textModel, parseHistory(lines.join('\n'), textModel)));
  expect(text).toMatch(/"x" was "ab+ … b+c", and/);
  expect(text.length).toBeLessThan(300);
});
