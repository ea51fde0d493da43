/** Implements `group.size`. The page measures its own state, because a server learns a size only from a snapshot. */
import { RaftError } from '../../errors.ts';
import type { GroupSize } from '../../group/group-init.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { serverKeyOf } from '../../identity/invite.ts';
import { exemptBytes } from '../../machine/snapshot/snapshot-size.ts';
import { lengthBytes, sharedSections } from '../../machine/snapshot/snapshot-stream.ts';

/** See `Group.size`. */
export function measureGroup({ machine, record, attachment, replicas }: FeatureContext): GroupSize {
  // Its snapshot commits the application's transaction, and ends any other that is being read.
  if ('openStore' in machine) throw new RaftError('NOT_SUPPORTED', 'a persistent machine cannot be measured');
  const announced = attachment.signalingControl?.shared?.member.maxGroupBytes;
  const maxBytes = serverKeyOf(record.signaling) !== null && typeof announced === 'number' ? announced : null;
  let bytes = 0;
  let sections = 0;
  try {
    for (const { length } of replicas.visible.member.components.machine.snapshot()) {
      bytes += lengthBytes + length;
      if (++sections === sharedSections) bytes -= exemptBytes(length, maxBytes ?? Infinity);
    }
  } catch (cause) {
    throw new RaftError('SNAPSHOT_FAILED', `the machine could not serialize its state (${String(cause)})`, { cause });
  }
  return { bytes, maxBytes };
}
