/** The advice for a user whose request to join a group with accounts is refused. */
import { assert, expect, test } from 'vitest';
import { requestJoin } from '../../../src/features/server-client/join-client.ts';
import { makeServerKey } from '../../../src/features/server-client/server-public-key.ts';
import { hostSigner, makeIdentity } from '../../../src/identity/host-keys.ts';
import { systemClock } from '../../../src/system-clock.ts';

test.each([
  ['token', 'You do not have access to this. Check that you are signed in.'],
  ['not-allowed', 'You do not have access to this. Check that you are signed in.'],
  ['origin', 'The server does not accept connections from this site. Contact the people who run it.'],
  ['other-user', 'Someone else has signed in on this device. Reload the page to continue.'],
  ['removed', 'Your access has been removed.'],
  ['no-group', 'There is nothing here yet. Check the link, or come back later.'],
])('the refusal %s tells the user %j', async (code, userMessage) => {
  const { publicKey: serverKey } = await makeServerKey();
  const target = {
    signaling: 'ws://127.0.0.1/g/board',
    serverKey,
    name: 'board',
    device: await hostSigner(await makeIdentity()),
    clock: systemClock,
    fetch: () => Promise.resolve(Response.json({ code, message: 'refused' }, { status: 403 })),
  };
  const call = { options: {}, timeoutMs: 60_000, signal: new AbortController().signal };
  const outcome = await requestJoin(target, { member: null, openAs: null }, call);
  assert(outcome.kind === 'refused');
  expect(outcome.error.userMessage).toBe(userMessage);
});
