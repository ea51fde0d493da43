/** The application whose groups release 0.3.0 has stored, and what they contain. */
import type { GroupId } from '../../src/index.ts';
import type { ServerOptions } from '../../src/server/index.ts';
import { madeBy } from './archives.ts';
import type { SignedNote } from './server-groups.ts';

/** What the application has kept about one server. */
export interface MadeServer {
  /** The address of the name `Board`. */
  readonly address: string;
  readonly groups: Readonly<Record<'Board' | 'ledger', GroupId>>;
  /** The feed's cursor after `consumedNotes`. */
  readonly cursor: string;
  readonly ledgerInvite: string;
}

interface Made {
  readonly directory: MadeServer;
  /** The deleted group of the name `gone`, in the directory. */
  readonly deleted: GroupId;
  readonly postgres: MadeServer;
  readonly objects: {
    /** The Worker's `FLOTILLA_KEY`. */
    readonly key: string;
    readonly groups: Readonly<Record<'signed' | 'fed', GroupId>>;
  };
  readonly clients: Readonly<Record<'journal' | 'keyValue' | 'exported', GroupId>>;
}

export const made = madeBy('c185246a') as Made;

/** The server's public port. Nothing listens on it. */
export const publicPort = 9;

/** The options of the server. A token is `ROLE.USER`. */
export const serverOptions: ServerOptions = {
  url: `ws://127.0.0.1:${publicPort}/sync`,
  authorize({ headers }) {
    const [role = '', user] = headers.get('authorization')?.slice('Bearer '.length).split('.') ?? [];
    return user === undefined ? true : { user, role, name: user.toUpperCase() };
  },
};

export const note = (by: string, text: string): SignedNote => ({ by, text }) as SignedNote;

/** The notes of `Board` up to the feed's cursor. */
export const consumedNotes: readonly SignedNote[] = [
  note('ben', 'before the demotion'),
  note('eve', 'before the removal'),
  ...Array.from({ length: 72 }, (_, i) => note('ann', String(i))),
  note('ann', 'consumed'),
];

/** The notes of `Board` after the feed's cursor. */
export const pendingNotes: readonly SignedNote[] = [note('ann', 'pending 1'), note('ann', 'pending 2')];

/** The state of each group without a server. */
export const clientNotes: readonly string[] = Array.from({ length: 10 }, (_, i) => `note ${i + 1}`);
