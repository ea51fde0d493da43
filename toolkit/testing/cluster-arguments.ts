/** Argument validators for the functions that take a test cluster. */
import { validator, type Validator } from '../../src/arguments.ts';
import type { Cluster, ClusterMember } from './cluster.ts';

const calls = ['heal', 'join', 'partition', 'untilConverged', 'untilLeader'] as const;

export const aCluster: Validator = validator('a cluster', (given) => {
  const cluster = given as Cluster<unknown, unknown, unknown, ClusterMember<unknown, unknown, unknown>>;
  return Array.isArray(cluster.members) && calls.every((call) => typeof cluster[call] === 'function');
});

/** Validates a `Random`, the seeded random number generator that a machine's context also provides. */
export const aRandom: Validator = validator(
  'a source of random numbers',
  (given) => typeof (given as { readonly below?: unknown }).below === 'function',
);
