/** Assembles and shuts down one server process. Node and the server simulation add only their sockets. */
import { RaftError } from '../../errors.ts';
import { assembleBackend, type BackendParts } from '../backend/assemble-backend.ts';
import type { BackendInit } from '../backend/backend.ts';
import { dueMachines, type MachinesByName } from '../backend/due-machines.ts';
import { connectLocally, connectToOwner, type SocketPair } from '../backend/local-socket.ts';
import { OwnerRouter } from '../cluster/owner-router.ts';
import type { PeerTransport, Target } from '../cluster/peer-client.ts';
import { PeerServer } from '../cluster/peer-server.ts';
import { SocketRouter } from '../cluster/socket-router.ts';
import type { ProblemLog } from '../hosting/catalog/server-settings.ts';
import type { Attempt } from '../namespaces/attempt.ts';
import { NamespaceWaker } from '../namespaces/due/namespace-waker.ts';
import { NamespaceRegistry, type NamespaceRegistryInit } from '../namespaces/namespace-registry.ts';
import { NamespaceSweep } from '../namespaces/namespace-sweep.ts';
import { Operations } from '../namespaces/operations.ts';
import { PageRouter } from '../namespaces/page-router.ts';
import { problemLog } from '../namespaces/problem-log.ts';
import type { PageAccess } from '../namespaces/page-access.ts';

/** The parts of a server that a runtime passes its requests and sockets to. */
export interface ServerRouting {
  readonly namespaces: NamespaceRegistry;
  readonly owners: OwnerRouter;
  readonly pages: PageRouter;
  readonly sockets: SocketRouter;
  /** Null unless the store is shared. */
  readonly peerServer: PeerServer | null;
}

/** The sockets of a runtime. */
export interface SocketAdapter {
  /** Connects the server's end of a backend's socket to the other process that owns its namespace. */
  forwardBackend(target: Target, pair: SocketPair): Promise<Attempt<null>>;
  /** Closes the connections of pages. */
  close(): void | Promise<void>;
}

export interface AssemblyInit<Adapter>
  extends Omit<NamespaceRegistryInit, 'machines'>, Pick<BackendInit, 'address' | 'scopes'> {
  readonly machines?: MachinesByName | undefined;
  readonly access: PageAccess;
  readonly transport: PeerTransport;
  /** Logs a problem with requests or connections. */
  readonly warn: ProblemLog;
  readonly createAdapter: (routing: ServerRouting) => Adapter;
}

export interface ServerAssembly<Adapter> extends ServerRouting, BackendParts {
  readonly adapter: Adapter;
  readonly sweep: NamespaceSweep;
  readonly operations: Operations;
  /** Shuts down gracefully, and closes the store. */
  close(): Promise<void>;
}

/** How long the backend's replica of a group stays open without handles, unless `closeAfterMs` is shorter. */
const lingerMs = 10_000;

const explainShutdown = (error: unknown): string | null =>
  error instanceof RaftError && error.code === 'CLOSED' ? 'the server is closing' : null;

/** @throws any error of opening the registry, which then closes the store */
export async function assembleServer<Adapter extends SocketAdapter>(
  init: AssemblyInit<Adapter>,
): Promise<ServerAssembly<Adapter>> {
  const { access, address, scopes, transport, warn, createAdapter, onOpen, machines, ...registry } = init;
  const { clock, files, store, settings, log, arrivals } = registry;
  const namespaces = await NamespaceRegistry.open({
    ...registry,
    machines: machines && dueMachines(machines, (): BackendParts['backend'] => backend),
    onOpen: onOpen && ((name, signal): unknown => backend.runInScope({ name, signal }, () => onOpen(name, signal))),
  });
  const owners = new OwnerRouter({ namespaces, clock, transport, warn });
  const peerServer = store.cluster === undefined ? null : new PeerServer(namespaces, clock, store.cluster.process);
  const pages = new PageRouter({ access, clock, owners, arrivals, warn, explain: explainShutdown });
  const sockets = new SocketRouter(namespaces, owners);
  const routing = { namespaces, owners, pages, sockets, peerServer };
  const adapter = createAdapter(routing);
  const { backend, feeds } = assembleBackend({
    clock,
    address,
    scopes,
    owner: owners,
    lingerMs: Math.min(lingerMs, settings.closeAfterMs),
    connect: (name, isPassive) =>
      isPassive
        ? connectLocally(namespaces, clock, name, true)
        : connectToOwner(owners, clock, name, (target, pair) => adapter.forwardBackend(target, pair)),
  });
  const upkeep = { clock, files, store, owners, settings };
  const sweep = new NamespaceSweep({ ...upkeep, hibernating: namespaces.hibernating, logProblem: problemLog(log, '') });
  const waker = machines && new NamespaceWaker({ clock, namespaces, log });
  store.cluster?.join({ peers: owners.peers, work: waker ? [namespaces, waker, sweep] : [namespaces, sweep] });
  const operations = new Operations(upkeep, () => sweep.recount());
  // Resume in a later task, when the application has the server that `onOpen` refers to.
  if (onOpen !== undefined) clock.later(() => void namespaces.resume());

  async function close(): Promise<void> {
    sweep.stop();
    waker?.stop();
    feeds.close();
    // Leadership must be transferred before the connections close.
    const closingGroups = namespaces.closeGroups();
    backend.close();
    owners.close();
    await closingGroups;
    await adapter.close();
    await namespaces.close();
  }
  return { ...routing, adapter, backend, feeds, sweep, operations, close };
}
