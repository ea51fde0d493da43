/**
 * Imports the entry points in a plain Node process. `packages.spec.ts` compiles this file with only the Node types and
 * runs it, to check that importing adds no globals and that browser-only functions point to `flotilla/node`.
 */
const globals = Object.getOwnPropertyNames(globalThis).length;
const { createGroup, defineMachine, openRoom, RaftError } = await import('flotilla');
await import('flotilla/browser');
await import('flotilla/core');
await import('flotilla/devtools');
await import('flotilla/edge');
await import('flotilla/signaling-worker');
await import('flotilla/linearizability');
await import('flotilla/machines');
await import('flotilla/node');
await import('flotilla/react');
await import('flotilla/server');
await import('flotilla/storage');
await import('flotilla/testing');
await import('flotilla/transport');
await import('flotilla/vite');
process.stdout.write(`new globals: ${Object.getOwnPropertyNames(globalThis).length - globals}\n`);

const machine = defineMachine({ name: 'counter', initial: 0, apply: (n) => ({ state: n + 1, result: n + 1 }) });
for (const open of [() => createGroup({ machine }), () => openRoom({ machine, name: 'a page' })]) {
  await open().catch((error: unknown) => {
    if (!(error instanceof RaftError)) throw error;
    process.stdout.write(`${error.code} ${/'flotilla\/\w+'/.exec(error.message)?.[0]}\n`);
  });
}
