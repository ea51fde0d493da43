/** A script for `region.real.test.ts`. Its optional argument is the region to emulate, in JSON. */
import type { GroupRegion } from '../../src/machine/environment/seal.ts';
import { probe } from './region-probes.ts';

const [region] = process.argv.slice(2);
process.stdout.write(probe(region === undefined ? undefined : (JSON.parse(region) as GroupRegion)).join('\n'));
