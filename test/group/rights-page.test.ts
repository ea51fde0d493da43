/** The code in docs/guides/access-control.md runs as printed, and every API member that the guide names exists. */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { inspectInvite } from '../../src/index.ts';
import { defineMachine, type PeopleMachine } from '../../src/machine/define/reducer.ts';
import type { PersonId } from '../../src/ids.ts';
import { Groups } from './groups.ts';

type Seats = Readonly<Record<string, PersonId>>;
interface Command {
  readonly op: 'take' | 'free';
  readonly seat: string;
}

const page = readFileSync(new URL('../../docs/guides/access-control.md', import.meta.url), 'utf8');
const [machineCode = '', ...examples] = [...page.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code = '']) => code);

/** Runs `code` with the properties of `names` as variables, and returns the value of the expression `exported`. */
async function run(code: string, names: object, exported = 'undefined'): Promise<unknown> {
  const plain = code.replaceAll(/^import .*;$/gm, '').replaceAll(/^export /gm, '');
  const { outputText } = ts.transpileModule(`const code = async () => {${plain}\nreturn ${exported}; };`, {
    compilerOptions: { target: ts.ScriptTarget.ES2022 },
  });
  // eslint-disable-next-line @typescript-eslint/no-implied-eval
  const make = new Function(...Object.keys(names), `${outputText} return code;`) as (
    ...values: unknown[]
  ) => () => Promise<unknown>;
  return make(...(Object.values(names) as unknown[]))();
}

const seats = (await run(machineCode, { defineMachine }, 'seats')) as PeopleMachine<Seats, Command, PersonId>;

async function group(): Promise<Groups<Seats, Command, PersonId>> {
  const groups = new Groups<Seats, Command, PersonId>(seats, ['A.1', 'B.1']);
  await groups.until(() => ['A.1', 'B.1'].every((name) => groups.group(name).me !== null), 'access control');
  return groups;
}

test('in the machine of the guide, only the holder of a seat or an owner can free it', async () => {
  const groups = await group();
  const ann = groups.group('A.1');
  const ben = groups.group('B.1');
  await groups.value(ann.users.setRole('B', 'editor'));
  for (const [who, seat] of [
    [ann, 'A1'],
    [ben, 'B1'],
  ] as const)
    await groups.value(who.propose({ op: 'take', seat }));
  expect(await groups.error(ben.propose({ op: 'free', seat: 'A1' }))).toMatchObject({ code: 'NOT_ALLOWED' });
  await groups.value(ben.propose({ op: 'free', seat: 'B1' }));
  await groups.value(ben.propose({ op: 'take', seat: 'B1' }));
  expect(await groups.value(ann.propose({ op: 'free', seat: 'B1' }))).toBe('B');
  expect(ann.state).toEqual({ A1: 'A' });
});

test('the remaining examples of the guide run in order', async () => {
  const groups = await group();
  const shown: string[] = [];
  const names = {
    group: groups.group('A.1'),
    user: 'B',
    inspectInvite,
    location: {
      href: `https://seats.example/#flotilla=2.${'G'.repeat(22)}.${btoa('wss://a.example')}.f${'A'.repeat(43)}`,
    },
    page: 'https://seats.example/',
    show: (text: string) => shown.push(text),
  };
  for (const example of examples) await groups.value(run(example, names));
  expect(shown).toEqual([
    expect.stringMatching(/^For the choir: https:\S+#/),
    expect.stringMatching(/^The link for the choir was revoked. The new one: https:\S+#/),
    expect.stringMatching(/^Open this on your phone: https:\S+#/),
  ]);
  expect(groups.group('A.1').users.list).toHaveLength(1);
});

test('every `group` member that the guide names exists', async () => {
  const groups = await group();
  const named = [...page.matchAll(/`(group(?:\.\w+)+)/g)].map(([, path = '']) => path.split('.').slice(1));
  expect(named.length).toBeGreaterThan(15);
  for (const path of named) {
    let value: unknown = groups.group('A.1');
    for (const name of path) value = Reflect.get(Object(value) as object, name);
    expect(value, path.join('.')).toBeDefined();
  }
});
