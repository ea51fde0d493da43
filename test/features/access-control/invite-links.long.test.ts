/** No getter returns a link that grants more than its name implies. Each link is checked by joining with it. */
import { describe, expect, test } from 'vitest';
import { decodeInvite, encodeInvite, inspectInvite } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Browsers, stopReasonOf, isRunning, type AuthoredText, type Sayings, sayings } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const open = defineMachine({
  name: 'sayings',
  initial: [] as readonly AuthoredText[],
  apply: (state, text: string) => ({ state: [...state, { by: '', text }], result: state.length + 1 }),
});

const controlled = defineMachine({
  name: 'sayings',
  version: 2,
  initial: [] as readonly AuthoredText[],
  may: 'editor',
  apply: (state, text: string) => ({ state: [...state, { by: '', text }], result: state.length + 1 }),
  previous: open,
});

/** Joins in a new browser, and waits until it is admitted or refused. */
async function visit(browsers: Browsers, link: string, machine = sayings): Promise<Sayings> {
  const host = await browsers.browser(browsers.databases.length);
  const group = await browsers.opened(host.join(machine, link));
  await browsers.until(() => isRunning(group) || stopReasonOf(group) !== null, 'an answer');
  return group;
}

/** Returns the role that a link grants, or the code of the refusal. */
async function grantOf(browsers: Browsers, link: string, machine = sayings): Promise<string | undefined> {
  const group = await visit(browsers, link, machine);
  return stopReasonOf(group)?.code ?? group.me?.role;
}

describe('in a group created with access control', () => {
  test.each([
    ['an editor link', (owner: Sayings) => owner.invites.create(), 'editor', 'INVITE_ENDED'],
    ['a reader link', (owner: Sayings) => owner.invites.create({ role: 'reader' }), 'reader', 'reader'],
    ['a link for a custom role', (owner: Sayings) => owner.invites.create({ role: 'cook' }), 'cook', 'INVITE_ENDED'],
    ['an owner link', (owner: Sayings) => owner.invites.create({ role: 'owner' }), 'INVITE_ENDED', 'INVITE_ENDED'],
  ])(
    'after joining with %s, invite and readOnlyInvite grant no more than their names imply',
    async (_, create, full, readOnly) => {
      const browsers = new Browsers();
      const member = await visit(browsers, await browsers.outcome(create(await browsers.create())));
      expect(await grantOf(browsers, member.invite)).toBe(full);
      expect(await grantOf(browsers, member.readOnlyInvite)).toBe(readOnly);
      expect(member.invites.linkFor('reader') !== null).toBe(readOnly === 'reader');
    },
  );

  test('a reader that opens a device link or an editor link does not expose it through invite or readOnlyInvite', async () => {
    const browsers = new Browsers();
    const owner = await browsers.create();
    let reader = await visit(browsers, owner.readOnlyInvite);
    for (const link of [await browsers.outcome(owner.users.linkDevice()), owner.invite]) {
      reader.close();
      reader = await browsers.join(1, link);
      await browsers.until(() => isRunning(reader), 'the reader to be back');
      expect(await grantOf(browsers, reader.invite)).toBe('INVITE_ENDED');
      expect(await grantOf(browsers, reader.readOnlyInvite)).toBe('INVITE_ENDED');
    }
  });

  test('creating an owner invite, a custom-role invite or a device link changes neither invite nor readOnlyInvite', async () => {
    const browsers = new Browsers();
    const owner = await browsers.create();
    const before = [owner.invite, owner.readOnlyInvite];
    const spare = await browsers.outcome(owner.invites.create({ role: 'owner', uses: 1 }));
    await browsers.outcome(owner.invites.create({ role: 'treasurer' }));
    const device = await browsers.outcome(owner.users.linkDevice());
    expect([owner.invite, owner.readOnlyInvite]).toEqual(before);
    expect(owner.invites.linkFor('owner')).toBe(spare);
    expect(owner.invites.list.find(({ link }) => link === device)).toMatchObject({ role: 'owner', isForDevice: true });
  });

  test('inspectInvite reports whether a link has limited uses, without consuming a use', async () => {
    const browsers = new Browsers();
    const owner = await browsers.create();
    expect(inspectInvite(owner.invite)).toEqual({ group: owner.id, hasLimitedUses: false });
    const guest = await visit(browsers, owner.invite);
    await browsers.outcome(owner.invites.create({ uses: 3, label: 'three' }));
    const ended = await browsers.outcome(owner.users.remove(guest.me?.id ?? browsers.user(1)));
    const successor = ended.find(({ label }) => label === 'three')?.newLink ?? '';
    const device = await browsers.outcome(owner.users.linkDevice());
    for (const link of [successor, device]) {
      expect(inspectInvite(`Open https://app.example/${link}, please`).hasLimitedUses).toBe(true);
      expect(owner.invites.list.map((invite) => invite.link)).toContain(link);
    }
    expect((await visit(browsers, device)).me?.id).toBe(owner.me?.id);
  });
});

describe('in a group that gets access control by an upgrade', () => {
  async function upgradable(): Promise<{ browsers: Browsers; owner: Sayings; links: readonly string[] }> {
    const browsers = new Browsers();
    const created = await browsers.opened((await browsers.browser(0)).create(open, signalingUrl));
    await browsers.outcome(created.propose('first'));
    const links = [created.invite, created.readOnlyInvite];
    created.close();
    const owner = await browsers.opened((await browsers.browser(0)).join(controlled, created.invite));
    return { browsers, owner, links };
  }

  test('invite and readOnlyInvite are unchanged by the upgrade, and readOnlyInvite admits readers', async () => {
    const { browsers, owner, links } = await upgradable();
    expect([owner.invite, owner.readOnlyInvite]).toEqual(links);
    await browsers.outcome(owner.upgrade());
    await browsers.until(() => owner.me !== null, 'access control to begin');
    expect([owner.invite, owner.readOnlyInvite]).toEqual(links);
    expect(await grantOf(browsers, owner.readOnlyInvite, controlled)).toBe('reader');
  });

  test('invite admits editors, who can share it in turn', async () => {
    const { browsers, owner } = await upgradable();
    await browsers.outcome(owner.upgrade());
    await browsers.until(() => owner.me !== null, 'access control to begin');
    const editor = await visit(browsers, owner.invite, controlled);
    expect(editor.me?.role).toBe('editor');
    for (const { invite, invites } of [owner, editor]) {
      expect([invite, invites.linkFor('editor')]).toEqual([owner.invite, owner.invite]);
    }
    await browsers.outcome(owner.users.setRole(editor.me?.id ?? expect.fail(), 'reader'));
    await browsers.until(() => editor.me?.role === 'reader', 'the demotion');
    expect([editor.invite, editor.invites.linkFor('editor')]).toEqual([editor.readOnlyInvite, null]);
  });

  test.each([{ uses: 1 }, { until: 4e12 }, { role: 'cook' }, { role: 'owner', uses: 1 }])(
    'a link with %j is refused while it would contain the valid old link',
    async (terms) => {
      const { browsers, owner } = await upgradable();
      await browsers.outcome(owner.upgrade());
      await browsers.until(() => owner.me !== null, 'access control to begin');
      await expect(browsers.outcome(owner.invites.create(terms))).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
      for (const { id } of owner.invites.list) await browsers.outcome(owner.invites.revoke(id));
      const { key: _key, ...withoutKey } = decodeInvite(await browsers.outcome(owner.invites.create(terms)));
      expect(await grantOf(browsers, encodeInvite(withoutKey), controlled)).toBe('INVITE_ENDED');
    },
  );

  test('a new reader link does not contain the old full-access secret, and admits with its own invite key', async () => {
    const { browsers, owner } = await upgradable();
    await browsers.outcome(owner.upgrade());
    await browsers.until(() => owner.me !== null, 'access control to begin');
    const link = await browsers.outcome(owner.invites.create({ role: 'reader', label: 'new' }));
    const { key: _key, ...withoutKey } = decodeInvite(owner.readOnlyInvite);
    expect(await grantOf(browsers, encodeInvite(withoutKey), controlled)).toBe('reader');

    const reader = await visit(browsers, link, controlled);
    const { cameBy } = owner.users.list.find(({ id }) => id === reader.me?.id) ?? {};
    expect(owner.invites.list.find(({ id }) => id === cameBy)?.label).toBe('new');
    const oldReadOnly = owner.invites.list.find(({ by, role }) => by === null && role === 'reader') ?? expect.fail();
    await browsers.outcome(owner.invites.revoke(oldReadOnly.id));
    await browsers.outcome(reader.barrier());
    const phone = await visit(browsers, await browsers.outcome(reader.users.linkDevice()), controlled);
    expect(phone.me).toMatchObject({ id: reader.me?.id, role: 'reader' });
  });

  test('a browser that joined with a new owner link does not expose the old full-access link', async () => {
    const { browsers, owner } = await upgradable();
    await browsers.outcome(owner.upgrade());
    await browsers.until(() => owner.me !== null, 'access control to begin');
    const other = await visit(browsers, await browsers.outcome(owner.invites.create({ role: 'owner' })), controlled);
    expect(await grantOf(browsers, other.invite, controlled)).toBe('reader');
  });
});

test('group.invite falls back to an older invite when the newest is revoked', async () => {
  const browsers = new Browsers();
  const owner = await browsers.create();
  await browsers.until(() => isRunning(owner), 'the owner to be in');
  const before = owner.invite;
  const newer = await browsers.outcome(owner.invites.create({ label: 'newer' }));
  expect(owner.invite).toBe(newer);
  const { id } = owner.invites.list.find(({ label }) => label === 'newer') ?? expect.unreachable();
  await browsers.outcome(owner.invites.revoke(id));
  expect(owner.invite).toBe(before);
});
