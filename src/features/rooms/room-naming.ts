/** Implements `group.setRoomName`: the call's timeout and outcome, and the order of concurrent calls. */
import { errorFactoryFor, type Outcome, RaftError } from '../../errors.ts';
import { cancelledError } from '../../group/calls.ts';
import type { RoomNameOptions } from '../../group/group-init.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { SerialQueue } from '../../queue.ts';
import type { GroupRooms } from './group-rooms.ts';
import { deriveRoomKey, normalizeRoomName } from './room-key.ts';

export class RoomNaming {
  readonly #context: FeatureContext;
  readonly #rooms: GroupRooms;
  readonly #changes = new SerialQueue();

  constructor(context: FeatureContext, rooms: GroupRooms) {
    this.#context = context;
    this.#rooms = rooms;
  }

  /** A change that has begun continues after a timeout or an abort. Half of it would leave the group without a name. */
  setName(name: string, { password, ...limits }: RoomNameOptions): Promise<void> {
    const { group, machine } = this.#context;
    const cancelled = new AbortController();
    let outcome: Outcome = 'not-done';
    const change = async (): Promise<undefined> => {
      // The derivation is slow and delays the calls behind it, so skip it if this call can no longer succeed.
      cancelled.signal.throwIfAborted();
      const { stopped } = group.control.replica().member;
      if (stopped !== null) throw stopped;
      const key = await deriveRoomKey(normalizeRoomName(name), password, machine.name);
      const index = await group.barrier({ signal: cancelled.signal, timeoutMs: Infinity });
      cancelled.signal.throwIfAborted();
      this.#rooms.checkMayRename();
      outcome = 'unknown';
      await this.#rooms.rename(key, index).catch((error: unknown) => {
        throw error instanceof RaftError ? errorFactoryFor(error)('unknown') : error;
      });
    };
    return group.control.calls.run<undefined>(limits, (done, failed) => {
      this.#changes.run(change).then(done, failed);
      return (_error, why) => {
        failed(cancelledError(why, why.reason, { outcome }));
        cancelled.abort();
      };
    });
  }
}
