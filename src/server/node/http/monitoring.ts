/**
 * The pages for load balancers, `/healthz` and `/readyz`, and the operator's figures. Anybody can read the pages, so
 * they have only a status.
 */
import type { ServerResponse } from 'node:http';
import type { SignalingEndpoint } from '../../../../signaling-server/endpoint.ts';
import { unlessAborted } from '../../../group/calls.ts';
import { readinessOrder } from '../../hosting/server-core.ts';
import type { NamespaceRegistry } from '../../namespaces/namespace-registry.ts';
import type { NamespaceSweep } from '../../namespaces/namespace-sweep.ts';
import type { ProcessorLoad } from '../processor-load.ts';
import type { SocketForwarder } from './socket-forwarder.ts';
import type { Readiness, ReadinessCause, ServerReadiness } from '../../hosting/groups/readiness.ts';

export interface Monitored {
  readonly namespaces: NamespaceRegistry;
  readonly sweep: NamespaceSweep;
  readonly signaling: SignalingEndpoint;
  readonly forwarder: SocketForwarder;
  readonly load: ProcessorLoad;
  readonly isClosing: () => boolean;
}

/** How long a page waits for a shared store. Probes of load balancers time out after a second or two. */
const storeMs = 900;

/** Resolves to null if a shared store fails or is slow, so that monitoring works during an outage. */
async function fromStore<Value>({ store }: NamespaceRegistry, read: () => Promise<Value>): Promise<Value | null> {
  if (store.cluster === undefined) return read();
  return store.cluster.problem === null ? unlessAborted(AbortSignal.timeout(storeMs), read()).catch(() => null) : null;
}

/** Combines the readiness of the open namespaces, and of those that await a restore. The most serious status wins. */
async function readinessOf({ namespaces, sweep }: Monitored): Promise<Readiness> {
  const stored = await fromStore(namespaces, async () => ({
    awaited: await sweep.awaited(),
    groups: await namespaces.countGroups(),
  }));
  const awaited = [...(stored?.awaited ?? [])].filter(([name]) => namespaces.find(name) === null);
  const all = namespaces.servers.map((server) => server.readiness());
  for (const [, count] of awaited) {
    const problems = { 'needs-restore': count };
    all.push({ status: 'needs-restore', groups: count, open: 0, withoutMajority: 0, problems });
  }
  const problems: Partial<Record<ReadinessCause, number>> = {};
  for (const [cause, count] of all.flatMap((one) => Object.entries(one.problems ?? {}) as [ReadinessCause, number][])) {
    problems[cause] = (problems[cause] ?? 0) + count;
  }
  return {
    status:
      stored === null
        ? 'not-storing'
        : (readinessOrder.find((status) => all.some((one) => one.status === status)) ?? 'ok'),
    groups: stored?.groups ?? all.reduce((sum, { groups }) => sum + groups, 0),
    open: all.reduce((sum, { open }) => sum + open, 0),
    withoutMajority: problems['no-majority'] ?? 0,
    ...(Object.keys(problems).length > 0 && { problems }),
  };
}

export async function reportReadiness(server: Monitored): Promise<ServerReadiness> {
  return { ...(await readinessOf(server)), ...(server.isClosing() && { status: 'closing' }) };
}

/** Renders the server's figures for Prometheus. */
export async function renderMetrics(server: Monitored): Promise<string> {
  const { namespaces, signaling, forwarder, load } = server;
  const { groups, open, withoutMajority, problems } = await readinessOf(server);
  const topics = namespaces.servers.reduce((sum, { core }) => sum + core.topics.size, 0);
  const typeOf = (name: string): string => (name.endsWith('_total') ? 'counter' : 'gauge');
  const metrics: readonly (readonly [string, string, number])[] = [
    ['server_groups', 'Groups that this server hosts', groups],
    ['server_open_groups', 'Groups that are loaded because a client is connected, or was recently', open],
    ['server_stuck_groups', 'Loaded groups that have no quorum', withoutMajority],
    ['server_lagging_feeds', 'Change feeds that lag or fail', problems?.['feed-behind'] ?? 0],
    ['server_failing_names', 'Namespaces whose onOpen throws', problems?.['on-open-failed'] ?? 0],
    ['server_open_names', 'Namespaces that this process owns and has loaded', namespaces.servers.length],
    [
      'server_hibernating_names',
      'Namespaces that are unloaded while their pages are idle',
      namespaces.hibernating?.size ?? 0,
    ],
    ['server_forwarded_connections', 'Connections that are forwarded to another process', forwarder.connections],
    ['server_memory_bytes', 'Memory of the process', process.memoryUsage.rss()],
    ['server_busy_ratio', 'Share of the last second in which the process was busy; from 0 to 1', load.share],
    ['server_synced_writes_total', 'Writes that were synced to the disk', namespaces.store.syncs],
    ['signaling_connections', 'Connections that are open', signaling.connections],
    ['signaling_topics', 'Topics with a peer', topics],
    ['signaling_buffered_bytes', 'Bytes that clients have not read yet', signaling.bufferedBytes],
  ];
  return metrics
    .map(
      ([name, help, value]) =>
        `# HELP flotilla_${name} ${help}\n# TYPE flotilla_${name} ${typeOf(name)}\nflotilla_${name} ${value}\n`,
    )
    .join('');
}

function healthOf({ namespaces, isClosing }: Monitored): 'ok' | 'draining' | 'not-storing' {
  if (isClosing()) return 'draining';
  return (namespaces.store.cluster?.problem ?? null) === null ? 'ok' : 'not-storing';
}

function sendStatus(response: ServerResponse, body: { readonly status: string }): void {
  response.writeHead(body.status === 'ok' ? 200 : 503, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}

type MonitoringPage = (server: Monitored, response: ServerResponse) => Promise<void> | void;

/** The pages by their path, relative to the server's URL. */
export const monitoringPages: ReadonlyMap<string, MonitoringPage> = new Map<string, MonitoringPage>([
  ['/healthz', (server, response) => sendStatus(response, { status: healthOf(server) })],
  ['/readyz', async (server, response) => sendStatus(response, { status: (await reportReadiness(server)).status })],
]);
