/** `group.commands()` reports the authenticated author of each command. */
import { expect, test } from 'vitest';
import { Browsers, type Sayings } from './browsers.ts';

test('commands() has the author of each command, with the role at that time', async () => {
  const browsers = new Browsers();
  const [owner, guest] = (await browsers.users(2)) as [Sayings, Sayings];
  const from = (await browsers.outcome(owner.read())).index + 1;
  await browsers.outcome(owner.propose('first'));
  await browsers.outcome(guest.propose('second'));
  await browsers.outcome(owner.users.setRole(browsers.user(1), 'cook'));
  await browsers.outcome(guest.propose('third'));
  const expected = [
    { id: browsers.user(0), role: 'owner' },
    { id: browsers.user(1), role: 'editor' },
    { id: browsers.user(1), role: 'cook' },
  ];
  // The second iteration over `owner` shows that a caller cannot change the history.
  for (const group of [owner, guest, owner]) {
    const commands = group.commands({ from });
    for (const author of expected) {
      const next = await browsers.outcome(commands.next());
      if (next.done === true) throw new Error('the iteration has ended');
      expect(next.value.author).toEqual(author);
      Object.assign(next.value.author ?? {}, { role: 'changed' });
    }
  }
});
