/** Tests formatting, parsing and validating histories as JSON lines. */
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { formatHistory } from '../../../toolkit/linearizability/history.ts';
import { keyValueModel, type KeyValueOperation } from '../../../toolkit/linearizability/key-value-model.ts';
import { parseHistory } from '../../../toolkit/linearizability/recorded-history.ts';
import { recordTraffic } from './histories.ts';

const line =
  '{"client":1,"id":2,"operation":"cas","key":"x","value":[null,"a"],"result":true,"invoked":3,"returned":4}';

/** The line with some of its fields replaced; undefined removes a field. */
const altered = (fields: Record<string, unknown>): string =>
  JSON.stringify({ ...(JSON.parse(line) as object), ...fields });

describe('a history in JSON lines format', () => {
  test('has one object per operation, with a fixed field order', () => {
    const history: KeyValueOperation[] = [
      {
        client: 1,
        id: 2,
        key: 'x',
        input: { operation: 'cas', value: [null, 'a'] },
        output: true,
        invoked: 3,
        returned: 4,
      },
      {
        returned: null,
        invoked: 5,
        output: null,
        input: { value: null, operation: 'get' },
        key: 'y',
        id: 1,
        client: 2,
      },
    ];
    expect(formatHistory(history).split('\n')).toEqual([
      line,
      '{"client":2,"id":1,"operation":"get","key":"y","value":null,"result":null,"invoked":5,"returned":null}',
      '',
    ]);
  });

  test('round-trips through formatHistory and parseHistory', () => {
    const traffic = { operations: 500, clients: 5, keys: 4, unknown: 10, lists: 2 };
    const history = recordTraffic(traffic, seededRandom(2));
    expect(parseHistory(formatHistory(history), keyValueModel)).toEqual(history);
  });

  test('may contain empty lines and unknown fields', () => {
    expect(parseHistory(`\n${altered({ node: 'a' })}\n\n`, keyValueModel)).toEqual(parseHistory(line, keyValueModel));
  });

  test.each([
    ['invalid JSON', '{"client":1', 'line 2 is not valid JSON'],
    ['JSON that is not an object', '[1]', 'line 2 is not a JSON object'],
    ['a missing field', altered({ key: undefined }), 'line 2.key must be text, not undefined'],
    ['a client without a name', altered({ client: null }), 'line 2.client must be a number or text'],
    ['a key that is not a string', altered({ key: 7 }), 'line 2.key must be text, not 7'],
    [
      'an unknown operation',
      altered({ operation: 'move' }),
      'line 2: the model does not accept the input {"operation":"move","value":[null,"a"]}',
    ],
    [
      'a value of the wrong form',
      altered({ value: [1] }),
      'line 2: the model does not accept the input {"operation":"cas","value":[1]}',
    ],
    [
      'a result of the wrong form',
      altered({ result: { a: 1 } }),
      'line 2: the model does not accept the result {"a":1}',
    ],
    ['a result without a return', altered({ returned: null }), 'line 2 has a result, but "returned" is null'],
    [
      'a return time that is not a number',
      altered({ returned: 'late' }),
      'line 2.returned must be a finite number, not "late"',
    ],
    ['a return before the invocation', altered({ returned: 2 }), 'returned at 2, before it was invoked at 3'],
    ['a missing result', altered({ result: undefined }), 'line 2 has no "result": write null for none'],
  ])('is rejected if it contains %s', (_, wrong, message) => {
    expect(() => parseHistory(`${line}\n${wrong}`, keyValueModel)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) as string }),
    );
  });
});
