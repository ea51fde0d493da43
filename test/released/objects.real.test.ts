/** Today's `flotilla/edge` opens the Durable Objects of release 0.3.0, in workerd. */
import { expect, onTestFinished, test } from 'vitest';
import { openRoom } from '../../src/node/index.ts';
import { signedList } from '../server/edge/machines.ts';
import { Workerd } from '../server/edge/workerd.ts';
import { extract } from './archives.ts';
import { made } from './backend-groups.ts';

test('the objects of c185246a keep their groups, accounts and feed', async () => {
  const { key, groups } = made.objects;
  const prepare = (data: string): void => extract('c185246a', 'objects.br', data);
  const workerd = await Workerd.start({ prepare, vars: { FLOTILLA_KEY: key } });

  // The name `fed` has no visitor yet: its stored alarm resumes `onOpen`.
  expect(await workerd.act('mirror', 'continue')).toMatchObject({ commands: ['consumed'] });
  await expect.poll(() => workerd.act('mirror')).toMatchObject({ commands: ['consumed', 'pending'] });
  const commands = ['consumed', 'pending', 'today'];
  expect(await workerd.act('propose', 'fed', 'today')).toMatchObject({ id: groups.fed, state: commands });
  await expect.poll(() => workerd.act('mirror')).toMatchObject({ commands });

  const { address: server } = await workerd.act<{ readonly address: string }>('open', 'signed');
  const signIn = (user: string) =>
    openRoom({
      name: 'signed',
      machine: signedList,
      server,
      storage: 'memory',
      iceServers: [],
      token: () => `editor.${user}`,
    });
  await expect(signIn('eve')).rejects.toMatchObject({ code: 'REMOVED' });
  const ann = await signIn('ann');
  onTestFinished(() => ann.close());
  expect(await ann.propose('today')).toBe(3);
  expect([ann.id, ann.state]).toEqual([groups.signed, ['ann: hello', 'eve: hello', 'ann: today']]);
});
