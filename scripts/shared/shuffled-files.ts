/**
 * Shuffles Vitest's files, to find tests that depend on the earlier files of their process. Vitest's own shuffle starts
 * from the order of an asynchronous directory walk. Here a file's rank depends only on the seed and its path, so any
 * subset of a failed run keeps its order, on any machine.
 */
import { createHash } from 'node:crypto';
import { relative } from 'node:path';
import { BaseSequencer, type TestSequencerConstructor, type TestSpecification } from 'vitest/node';

export function shuffledFiles(seed: string): TestSequencerConstructor {
  return class extends BaseSequencer {
    override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
      const { config, logger } = this.ctx;
      logger.log(`Files are shuffled with SHUFFLE_SEED=${seed}`);
      const rankOf = ({ moduleId }: TestSpecification): Buffer =>
        createHash('sha256')
          .update(`${seed} ${relative(config.root, moduleId)}`)
          .digest();
      return Promise.resolve(files.toSorted((one, other) => rankOf(one).compare(rankOf(other))));
    }
  };
}
