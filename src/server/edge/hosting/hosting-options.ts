/** The public types of `hostingWorker`. They refer neither to Node's types nor to Cloudflare's. */
import type { SignalingWorkerOptions } from '../signaling/signaling-worker.ts';

/**
 * Options of `hostingWorker`. All are optional. `authorize` also runs when a page registers a group, and
 * `limits.maxDailyRequestsPerAddress` also counts storage: a row written, or 50 rows read, as one request.
 *
 * `authorize` does not run for `GET /signaling`, which returns only the Worker's public key. Nor does it run for the
 * further WebSocket of each hosted group, whose ticket a page can only have received over an authorized connection.
 */
export interface HostingWorkerOptions<Env> extends SignalingWorkerOptions<Env> {
  /**
   * How many groups the Worker hosts in total. Further groups run in their browsers only, and `status().problem` says
   * why. Default: 2,000.
   */
  readonly maxGroups?: number;
  /**
   * The maximum size of each group, in bytes. Its sessions count only beyond five times this size. A larger group runs
   * in its browsers only, until its state shrinks. Default: 1 MB.
   */
  readonly maxGroupBytes?: number;
  /**
   * How long all groups must be idle before the object hibernates although pages are connected, in milliseconds. At
   * least 100; `Infinity` keeps it awake. Default: 10 minutes, because waking restarts every group with an open page.
   */
  readonly hibernateAfterMs?: number;
}
