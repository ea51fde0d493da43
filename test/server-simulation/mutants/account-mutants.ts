/** Bugs in the handling of accounts. */
import type { ServerMutant } from './server-mutant.ts';

const accounts = 'src/features/access-control/table/account-operations.ts';
const links = 'src/server/hosting/connections/account-links.ts';

export const accountMutants: readonly ServerMutant[] = [
  {
    name: 'removed-account-returns',
    bug: 'a removed user signs in again, because `authorize` still accepts them',
    breaks: ['rights'],
    focus: 'stale authorize',
    edits: [{ file: accounts, right: 'removedAt: before.removedAt ?? at.index', wrong: 'removedAt: null' }],
  },
  {
    name: 'stale-role-wins',
    bug: 'each sign-in replaces the role from `setRole` with that from `authorize`',
    breaks: ['rights'],
    focus: 'stale authorize',
    edits: [
      {
        file: accounts,
        right: 'isChanged ? authorizedRole : (before.role ?? authorizedRole)',
        wrong: 'authorizedRole',
      },
      { file: accounts, right: 'return owner !== id ||', wrong: 'return true ||' },
    ],
  },
  {
    name: 'previous-user-signs',
    bug: "a browser sends the previous user's commands as the next user",
    breaks: ['rights'],
    focus: 'shared browser',
    edits: [
      { file: 'src/features/server-client/account-room.ts', right: 'stored.account === user', wrong: 'true' },
      {
        file: 'src/features/access-control/member/signed-commands.ts',
        right: 'table.accountOf(device) !== (account ?? null)',
        wrong: 'false',
      },
    ],
  },
  {
    name: 'link-ignores-user',
    bug: "the server accepts the next user's link on the previous user's device",
    breaks: ['rights'],
    focus: 'shared browser',
    edits: [{ file: links, right: 'return this.#judgeOtherUser(device, account.user)', wrong: "return 'accepted'" }],
  },
  {
    name: 'link-ignores-role',
    bug: 'a user whom `authorize` has demoted keeps the old role after a reconnect',
    breaks: ['rights'],
    focus: 'stale authorize',
    edits: [{ file: links, right: 'known?.authorizedRole === account.role', wrong: 'true' }],
  },
  {
    name: 'sign-in-blocks-recovery',
    bug: 'a restored group is not recovered while users try to sign in',
    breaks: ['liveness'],
    focus: 'restored accounts',
    edits: [{ file: 'src/server/hosting/groups/group-upkeep.ts', right: "pin === 'request'", wrong: 'false' }],
  },
];
