/**
 * The index of wake times in PostgreSQL. It consists of the records of an invalid name, so that it needs no migration.
 * Each key is a namespace's note, a colon and the name, so the primary key sorts them by time.
 */
import { noteKey } from '../../../storage/key-value/leveldb-records.ts';
import { wakeNote } from '../../namespaces/due/wake-time.ts';

export const wakeKey: string = noteKey(wakeNote);
const indexName = `'!wake'`;

/** Returns the key that the index should have for a namespace, as the statement's snapshot sees its note. */
const indexKeyOf = (f: string, name: string): string =>
  `(SELECT convert_from(value, 'UTF8') || ':' || name FROM ${f}records WHERE name = ${name} AND key = '${wakeKey}')`;

/** Extends a call of `flotilla_write`, whose name is `$1`. `$11` is the new note, or null. */
export const indexedWrite = (f: string, write: string): string => `
  WITH result AS MATERIALIZED (SELECT ${write} AS is_written, $11::text || ':' || $1 AS new_key),
  removed AS (
    DELETE FROM ${f}records USING result
    WHERE is_written AND name = ${indexName} AND key = ${indexKeyOf(f, '$1')} AND key IS DISTINCT FROM new_key
  ),
  added AS (
    INSERT INTO ${f}records SELECT ${indexName}, new_key, '' FROM result WHERE is_written AND new_key IS NOT NULL
    ON CONFLICT DO NOTHING
  )
  SELECT is_written::text FROM result`;

/** The namespace of the entry `w`. */
export const nameOfEntry = `split_part(w.key, ':', 2)`;

/** Selects the entries `w`. It skips those of the namespaces that a released process has discarded. */
export const fromWakeIndex = (f: string): string =>
  `FROM ${f}records w WHERE w.name = ${indexName} AND w.key = ${indexKeyOf(f, nameOfEntry)}`;
