/** The server of a virtual cluster: its disk, its current process, and the connections of pages to it. */
import { validateFunction } from '../../../../src/arguments.ts';
import { RaftError } from '../../../../src/errors.ts';
import { unlessAborted } from '../../../../src/group/calls.ts';
import type { HostId } from '../../../../src/ids.ts';
import type { MachineDefinition } from '../../../../src/machine/machine.ts';
import { Dice } from '../../../world/dice.ts';
import { LevelDisk } from '../../../world/level-disk.ts';
import { ProcessClock } from '../../../world/process-clock.ts';
import type { VirtualClock } from '../../../world/virtual-clock.ts';
import type { ClusterServer, Fault, Undo } from '../../cluster.ts';
import { type Pipe, serverHost, type VirtualNetwork } from '../network.ts';
import type { PassingTime } from '../passing-time.ts';
import { supportedOptions } from '../unsupported-options.ts';
import { notInMemory, type VirtualBackend, type VirtualServerOptions } from './server-options.ts';
import type { ServerProcess } from './server-process.ts';
import { VirtualSocket } from './virtual-socket.ts';

export interface VirtualServerInit {
  readonly options: VirtualServerOptions;
  readonly machine: Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version'>;
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly time: PassingTime;
  readonly network: VirtualNetwork;
  readonly wait: <Value>(promise: Promise<Value>) => Promise<Value>;
  readonly inflict: (name: string, begin: () => Promise<Undo> | Undo) => Promise<Fault>;
}

/** How one page reaches the server. */
export interface ServerAccess {
  readonly dial: (url: string, protocols?: string[]) => WebSocket;
  readonly fetch: typeof fetch;
}

const inMemory = (options: VirtualServerOptions): VirtualServerOptions =>
  supportedOptions(options, (name) => !(notInMemory as readonly string[]).includes(name), 'server.');

/** The server and backend of a `VirtualCluster`. Network faults accept it in place of a member. */
export class VirtualServer implements ClusterServer {
  readonly name = 'server';
  readonly #init: VirtualServerInit;
  readonly #disk: LevelDisk;
  readonly #groupName: string;
  #options: Omit<VirtualServerOptions, 'name'>;
  #process: ServerProcess | null = null;
  #wallOffsetMs = 0;

  /** @internal */
  constructor(init: VirtualServerInit) {
    const { name = 'test', ...options } = inMemory(init.options);
    this.#init = init;
    this.#groupName = name;
    this.#options = { machines: () => init.machine, ...options };
    this.#disk = new LevelDisk(new Dice(init.seed, 1));
    init.network.add({ name: serverHost });
  }

  /** Whether the server is running. */
  get isAwake(): boolean {
    return this.#process !== null;
  }

  /** Starts the server and creates the group. Resolves to the options with which pages open it. @internal */
  async begin(minDurableCopies: number | undefined): Promise<{ readonly name: string; readonly server: string }> {
    await this.#start();
    const name = this.#groupName;
    const machine = (this.#options.machines?.(name) ?? this.#init.machine) as MachineDefinition<
      unknown,
      never,
      unknown
    >;
    return this.run(async (flotilla) => {
      (await flotilla.open({ name, machine, minDurableCopies })).close();
      return { name, server: flotilla.address(name) };
    });
  }

  /** Starts the server without a group. Resolves to the address at which a page can create one. @internal */
  async beginHosting(): Promise<string> {
    await this.#start();
    return this.run((flotilla) => flotilla.address(this.#groupName));
  }

  async #start(): Promise<void> {
    if (this.#process !== null) return;
    const { clock: world, time, wait } = this.#init;
    // Links import their cipher on demand, and virtual time must not pass while code loads.
    await time.stopped(import('../../../../src/transport/socket/encrypted-connection.ts'));
    const { startServer } = await time.stopped(import('./server-process.ts'));
    const clock = new ProcessClock(world.queue);
    clock.wallOffset += this.#wallOffsetMs;
    this.#process = await wait(startServer(this.#options, clock, this.#disk));
  }

  /**
   * Runs backend code, such as a request handler, and advances virtual time until it has finished.
   * @throws RaftError CLOSED if the server is not running; the errors of `action` and `VirtualCluster.wait`
   */
  async run<Value>(action: (flotilla: VirtualBackend) => Value | Promise<Value>): Promise<Value> {
    validateFunction(action, 'action');
    if (this.#process === null) throw new RaftError('CLOSED', 'the server is not running: restart it first');
    return this.#init.wait(Promise.resolve(this.#process.flotilla).then(action));
  }

  /** Shuts the server down gracefully. Undoing the fault restarts it with its data. */
  stop(): Promise<Fault> {
    return this.#init.inflict('stop the server', async () => {
      await this.close();
      return () => this.#start();
    });
  }

  /** Kills the server's process. Undoing the fault restarts it with its data. */
  kill(): Promise<Fault> {
    return this.#init.inflict('kill the server', () => {
      this.#exit();
      return () => this.#start();
    });
  }

  /**
   * Stops the server if it is running, and starts it with its data.
   * @param changes the options that a new deployment replaces
   */
  async restart(changes: Omit<VirtualServerOptions, 'name'> = {}): Promise<void> {
    await this.close();
    this.#options = { ...this.#options, ...inMemory(changes) };
    await this.#start();
  }

  /** Shifts the server's wall clock by `milliseconds`, for example to reach a deadline that is days away. */
  jumpClock(milliseconds: number): Promise<Fault> {
    const shift = (ms: number): void => {
      this.#wallOffsetMs += ms;
      if (this.#process !== null) this.#process.clock.wallOffset += ms;
    };
    return this.#init.inflict(`jump by ${milliseconds} ms the clock of the server`, () => {
      shift(milliseconds);
      return () => shift(-milliseconds);
    });
  }

  /** @internal */
  async close(): Promise<void> {
    if (this.#process !== null) await this.#init.wait(this.#process.close());
    this.#exit();
  }

  #exit(): void {
    this.#process?.clock.end();
    this.#process?.router.close();
    this.#process = null;
  }

  /** @internal */
  accessFor(host: HostId, clock: ProcessClock): ServerAccess {
    const { network } = this.#init;
    const toServer = network.pipe(host, serverHost);
    const back = network.pipe(serverHost, host);
    const toPage: Pipe = (bytes, deliver) => back(bytes, () => clock.run(deliver));
    const post = async (request: Request): Promise<Response> => {
      const { byteLength } = await request.clone().arrayBuffer();
      request.headers.set('content-length', String(byteLength));
      await new Promise<void>((arrived) => toServer(byteLength, arrived));
      const response = await this.#process?.router.request(request);
      await new Promise<void>((arrived) => toPage(0, arrived));
      if (response === undefined) throw new TypeError('the server is not running');
      return response;
    };
    return {
      fetch: (url, init) => unlessAborted(init?.signal ?? undefined, post(new Request(url, init))),
      dial: (url, protocols = []) => {
        const socket = new VirtualSocket(toServer, toPage);
        const headers = { 'sec-websocket-protocol': protocols.join() };
        toServer(0, () => {
          if (this.#process === null || network.isSignalingDown) socket.close();
          else void this.#process.router.accept(socket, new Request(url.replace(/^ws/, 'http'), { headers }));
        });
        return socket.page as unknown as WebSocket;
      },
    };
  }
}
