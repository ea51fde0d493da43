/** docs/internals/simulation.md names every fault, simulated or not, every situation, and every invariant. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { allProbes, earlyCommitProbes } from '../../../toolkit/simulation/checkers/probes.ts';
import { allFaultKinds, faultsElsewhere } from '../../../toolkit/simulation/faults/fault-kinds.ts';

const page = readFileSync(new URL('../../../docs/internals/simulation.md', import.meta.url), 'utf8');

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

  it('names every invariant', () => {
    const numbered = (letter: string, count: number) => Array.from({ length: count }, (_, i) => `${letter}${i + 1}`);
    for (const name of [...numbered('S', 21), ...numbered('L', 8)]) expect(page).toMatch(new RegExp(`\\b${name}\\b`));
  });
});
