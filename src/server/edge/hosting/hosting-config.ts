/** Validates the options of `hostingWorker`, and fills in their defaults. Runs in a Worker's global scope. */
import { callOptions } from '../../../arguments.ts';
import { compactionEvery, type SuggestCommand } from '../../hosting/catalog/server-settings.ts';
import { configOf as edgeConfigOf, type EdgeConfig, edgeValidators } from '../edge-config.ts';
import { configOf as signalingConfigOf, type SignalingConfig, signalingValidators } from '../signaling/config.ts';
import type { HostingWorkerOptions } from './hosting-options.ts';
import { withLimitsOnce } from './limit-log.ts';

type Options = HostingWorkerOptions<unknown>;

export interface HostingConfig extends SignalingConfig {
  /** The configuration of the object's namespace. */
  readonly edge: EdgeConfig;
}

export const serverPath = '/signaling';

const forgetEmptyAfterMs = 7 * 86_400_000;
/** A tenth of the usual log: all loaded groups share 128 MB of memory, and loading one is billed for each entry. */
const compaction = compactionEvery(1000);
/** Of the object's 128 MB. The rest is for the code, the connections and garbage. 50 groups with full logs fit. */
const maxMemoryBytes = 64e6;

/** This Worker has no backend, so the log suggests what a page can do, or the command that restores a folder. */
const suggest: SuggestCommand = (operation, argument) => {
  if (operation === 'recover') return '`group.recover({ acceptDataLoss: true })` in the browser with the latest data';
  if (argument === 'BACKUP_FOLDER') return '`npx flotilla restore SITE_URL BACKUP_FOLDER`, unless it is still running';
  return '`importStore` in a page, with an export of the group';
};

const validateOptions = callOptions<Options>({
  ...signalingValidators,
  maxGroups: edgeValidators.maxGroups,
  maxGroupBytes: edgeValidators.maxGroupBytes,
  hibernateAfterMs: edgeValidators.hibernateAfterMs,
});

/** @throws RaftError INVALID_ARGUMENT */
export function hostingConfigOf(given: Options): HostingConfig {
  const { maxGroups = 2000, maxGroupBytes = 1e6, hibernateAfterMs = 600_000, ...shared } = validateOptions(given);
  const config = signalingConfigOf(shared);
  const edge = edgeConfigOf({ url: serverPath, maxGroups, maxGroupBytes, hibernateAfterMs });
  // A connection is closed after two to three silent intervals.
  const signaling = { ...config.signaling, pingMs: config.silentMs / 2 };
  const settings = {
    ...edge.settings,
    suggest,
    sharesSizeLimit: false,
    forgetEmptyAfterMs,
    compaction,
    maxMemoryBytes,
  };
  const log = withLimitsOnce(edge.log, config.logProblem);
  return { ...config, edge: { ...edge, signaling, settings, log } };
}
