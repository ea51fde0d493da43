/** The options of `flotilla serve` and `flotilla member` that correspond to `timing`. */
import { type Command, InvalidArgumentError } from 'commander';
import { type TimingOptions, validateTiming } from '../member/timing-option.ts';

function parseMilliseconds(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number of milliseconds.');
}

export function addTimingFlags(command: Command): void {
  command
    .option('--heartbeat-interval-ms <n>', 'the interval between heartbeats (default: 200)', parseMilliseconds)
    .option('--election-timeout-ms <n>', 'the minimum election timeout (default: 1000)', parseMilliseconds);
}

/**
 * Returns the `timing` option for a command's options, or undefined if neither is given.
 * @throws RaftError INVALID_ARGUMENT
 */
export function timingIn({ heartbeatIntervalMs, electionTimeoutMs }: TimingOptions): TimingOptions | undefined {
  if (heartbeatIntervalMs === undefined && electionTimeoutMs === undefined) return undefined;
  return validateTiming({ heartbeatIntervalMs, electionTimeoutMs }, 'timing');
}
