/** Implements `disconnect` of a server, in Node and at the edge. */
import { callOptions, text } from '../../arguments.ts';
import type { DisconnectOptions } from './account.ts';
import { validateName } from './namespaces.ts';
import type { OwnerCaller } from './owner-calls.ts';

const validate = callOptions<DisconnectOptions>({ name: validateName, user: text(256) }, 'name', 'user');

export async function disconnect(owners: OwnerCaller, options: DisconnectOptions): Promise<void> {
  const { name, user } = validate(options);
  await owners.call(name, 'disconnect', user);
}
