/** Converts a Raft configuration to the array of fields that is used in storage and on the wire. */
import type { Configuration, NodeId } from '../core/types.ts';
import type { FieldReader } from './field-reader.ts';

export function configurationFields(configuration: Configuration): unknown[] {
  const { version, voters, outgoing, learners, learnersNext, autoLeave } = configuration;
  const { readers, removed, banned } = configuration;
  return [version, voters, outgoing, learners, learnersNext, autoLeave, readers, removed, banned];
}

/**
 * Reads a configuration written by `configurationFields`. Checks only the types; `configurationFault` checks its
 * consistency.
 * @throws RangeError if a field is missing or invalid
 */
export function readConfiguration(fields: FieldReader, isNodeId: (text: string) => text is NodeId): Configuration {
  const ids = (): NodeId[] => fields.list((list) => list.text(isNodeId));
  return {
    version: fields.integer(),
    voters: ids(),
    outgoing: ids(),
    learners: ids(),
    learnersNext: ids(),
    autoLeave: fields.boolean(),
    readers: ids(),
    removed: ids(),
    banned: ids(),
  };
}
