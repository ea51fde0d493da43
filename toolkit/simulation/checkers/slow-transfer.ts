/**
 * Checks L11 on links with limited bandwidth: in a healthy group, a command that takes several election timeouts to
 * transmit reaches every member about as fast as the links allow, and causes no election.
 */
import { isVoter } from '../../../src/core/configuration.ts';
import { RaftError } from '../../../src/errors.ts';
import { highestTerm, type LivenessGroup, members } from './liveness.ts';

/** The time that the command takes on the slowest link of the leader, in election timeouts. */
const transferTimeouts = 6;
const maxCommandBytes = 500_000;
/** The number of transfers to wait for: to the leader, again if the session has expired, and from the leader. */
const transfers = 3;
/** The time allowed in addition to the transfers, in election timeouts. */
const slackTimeouts = 10;

/** @param commandOf returns a command of about that many bytes that does not affect the clients' history */
export function checkSlowTransfer(healed: LivenessGroup, commandOf: (bytes: number) => unknown): void {
  const { group } = healed;
  const { leader, electionMs } = group;
  const { slowLinks } = group.network;
  const { configuration } = group.watcher.invariants;
  if (slowLinks === null || leader === null || configuration === null) return;
  const others = members(healed).filter((member) => member !== leader);
  const rates = others.flatMap(({ name }) => [slowLinks.rate(name, leader.name), slowLinks.rate(leader.name, name)]);
  const bytes = Math.min(maxCommandBytes, Math.ceil((Math.min(...rates) * transferTimeouts * electionMs) / 1000));
  // With access control, a follower may lack the right to write.
  const proposer = others.find(({ id }) => !group.hasPeople && isVoter(configuration, id)) ?? leader;
  const term = highestTerm(group);
  let isSettled = false;
  slowLinks.isLimited = true;
  group.watcher.note(`${proposer.name} proposes ${bytes} bytes on slow links`);
  proposer.run(() => {
    try {
      proposer.member?.propose(commandOf(bytes), () => (isSettled = true));
    } catch (error) {
      // The member's limits may be too low for another pending command.
      if (!(error instanceof RaftError) || error.code !== 'BUSY') throw error;
      isSettled = true;
    }
  });
  const isEverywhere = (): boolean =>
    isSettled && members(healed).every(({ raft }) => (raft?.appliedIndex ?? 0) >= group.watcher.invariants.committed);
  const timeouts = transfers * transferTimeouts + slackTimeouts;
  if (!group.until(isEverywhere, timeouts * electionMs)) {
    group.fail('L11', `a command of ${bytes} bytes has not reached all members after ${timeouts} election timeouts`);
  }
  if (highestTerm(group) > term) group.fail('L11', `a command of ${bytes} bytes caused an election`);
}
