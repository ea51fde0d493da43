/** The options of `flotilla serve` that select PostgreSQL. No error repeats a URL, which may contain a password. */
import { Option } from 'commander';
import { invalid } from '../arguments.ts';
import type { SuggestCommand } from '../server/hosting/catalog/server-settings.ts';
import { optionalPackage } from '../optional-package.ts';
import { defaultSchema, postgres, type PostgresOption } from '../server/stores/postgres/postgres-option.ts';

export interface StoreOptions {
  readonly postgres?: string;
  readonly postgresSchema?: string;
  readonly peerAddress?: string;
  readonly moveTo?: string | true;
}

const urlVariable = 'FLOTILLA_POSTGRES_URL';

export const storeOptions = (): readonly Option[] => [
  new Option('--postgres <url>', 'store the data in this PostgreSQL database, which processes can share').env(
    urlVariable,
  ),
  new Option('--postgres-schema <name>', `the schema in that database (default: ${defaultSchema})`).env(
    'FLOTILLA_POSTGRES_SCHEMA',
  ),
  new Option(
    '--peer-address <url>',
    'where the other processes reach this one, such as http://10.0.0.7:8080 (default: detected)',
  ).env('FLOTILLA_PEER_ADDRESS'),
  new Option('--move-to [url]', `move the --data directory to this PostgreSQL database (default: ${urlVariable})`),
];

/** Also rejects a password with an unescaped `/`, `?` or `#`, parts of which would be logged as host or database. */
function isPostgresUrl(url: string): boolean {
  const [, authority = '', path = '', query = ''] = /^postgres(?:ql)?:\/\/([^/?#]*)([^?#]*)(\?[^#]*)?$/.exec(url) ?? [];
  return authority + path + query !== '' && !path.includes('@') && !(path === '' && query.includes('@'));
}

/**
 * Returns the store that the options select, or null for the data directory.
 * @throws RaftError INVALID_ARGUMENT; NOT_SUPPORTED if `pg` is not installed
 */
export async function postgresIn(options: StoreOptions): Promise<PostgresOption | null> {
  const { moveTo, postgresSchema: schema, peerAddress: address } = options;
  const url = typeof moveTo === 'string' ? moveTo : options.postgres;
  const flag = moveTo === undefined ? '--postgres' : '--move-to';
  if (url === undefined && moveTo === undefined) {
    if ((schema ?? address) === undefined) return null;
    throw invalid(`${schema === undefined ? '--peer-address' : '--postgres-schema'} needs --postgres`);
  }
  if (url === undefined || !isPostgresUrl(url)) {
    const form = 'postgres://USER:PASSWORD@HOST:5432/DATABASE';
    throw invalid(`${flag} needs a URL such as ${form}, with special characters in the password percent-encoded`);
  }
  const { default: pg } = await optionalPackage('pg', () => import('pg'));
  // The store only copies the pool's settings, so the pool never connects and needs no closing.
  return postgres(new pg.Pool({ connectionString: url }), { schema, address });
}

/** Returns the commands that the log of a server on PostgreSQL suggests. */
export function suggestFor({ schema }: PostgresOption): SuggestCommand {
  const store = `--postgres URL${schema === defaultSchema ? '' : ` --postgres-schema ${schema}`}`;
  return (operation, argument, name) =>
    `flotilla serve ${store} --${operation} ${argument}${name === '' ? '' : ` --name ${name}`}`;
}
