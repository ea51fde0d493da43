/** `RaftError.issues`: a schema's own messages reach the caller. */
import { type } from 'arktype';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineMachine, RaftError, trackSync } from '../../src/index.ts';
import type { CommandSchema } from '../../src/machine/define/schema.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';

const message = 'Enter a name.';
const schemas: Record<string, CommandSchema<{ names: string[] }>> = {
  Zod: z.object({ names: z.array(z.string().min(1, message)) }),
  Valibot: v.object({ names: v.array(v.pipe(v.string(), v.minLength(1, message))) }),
  ArkType: type({ names: type('string > 0').configure({ message }).array() }),
};

test.each(Object.entries(schemas))(
  '`propose` and `submit` report all issues of %s with plain paths',
  async (_, command) => {
    const machine = defineMachine({
      name: 'guests',
      initial: 0,
      command,
      apply: (state: number) => ({ state, result: null }),
    });
    const tabs = new Tabs();
    const group = await tabs.opened(tabs.open(0).create(machine, signalingUrl, {}));
    const names = ['', 'Ann', ''];
    const issues = [0, 2].map((index) => ({ path: ['names', index], message }));

    const error = await group.propose({ names }).catch((thrown: unknown) => thrown as RaftError);
    expect(error?.issues).toStrictEqual(issues);
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', userMessage: 'Something went wrong.' });
    expect(Object.keys(error ?? {})).toEqual(Object.keys(new RaftError('INVALID_ARGUMENT', '')));
    expect(Object.keys(error ?? {})).not.toContain('issues');
    expect(trackSync(group).submit({ names }).error?.issues).toStrictEqual(issues);
  },
);

test('another cause gives no issues, and an application can still set its own', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  for (const cause of [null, { issues: [] }, proxy]) {
    const error = new RaftError('REJECTED', 'no', { cause });
    expect(error.issues).toBeUndefined();
    expect(Object.assign(error, { issues: [] }).issues).toEqual([]);
  }
});
