/** docs/internals/simulation.md names every fault, simulated or not, every situation, and every invariant. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { readInvariantIds } from '../../scripts/rules/rule-ids.ts';
import { pathsBelow } from '../../scripts/shared/paths-below.ts';
import { allProbes, earlyCommitProbes } from '../../toolkit/simulation/checkers/probes.ts';
import { allFaultKinds, faultsElsewhere } from '../../toolkit/simulation/faults/fault-kinds.ts';

const page = readFileSync(new URL('../../docs/internals/simulation.md', import.meta.url), 'utf8');

describe('docs/internals/simulation.md', () => {
  it('names every fault', () => {
    for (const kind of allFaultKinds) expect(page).toContain(`\`${kind}\``);
    for (const [fault, where] of faultsElsewhere) {
      expect(page).toContain(fault);
      expect(page).toContain(where);
    }
  });

  it('names every coverage probe', () => {
    for (const probe of [...allProbes, ...earlyCommitProbes]) expect(page).toContain(`\`${probe}\``);
  });

  it('has a table row for each invariant that the simulator reports, and for no other', () => {
    const sources = pathsBelow('toolkit/simulation')
      .filter((path) => path.endsWith('.ts'))
      .map((path) => readFileSync(`toolkit/simulation/${path}`, 'utf8'));
    const reported = sources.join('').match(/(?<=')[SL]\d+(?=')/g);
    expect(reported).toContain('S1');
    expect(new Set(readInvariantIds(page))).toEqual(new Set(reported));
  });
});
