/**
 * Three members in one process, one of them with a store on disk. `packages.spec.ts` runs it with the packed packages.
 */
import { defineMachine } from 'flotilla';
import 'flotilla/linearizability';
import 'flotilla/machines';
import { LevelDatabase, openRoom } from 'flotilla/node';
import 'flotilla/testing';
import { createSignalingServer } from 'flotilla-signaling';

const server = await createSignalingServer({ port: 0 });
const machine = defineMachine({ name: 'counter', initial: 0, apply: (n) => ({ state: n + 1, result: n + 1 }) });
const room = { machine, name: 'packed', signaling: server.url, create: true };
const database = await LevelDatabase.open('database');
const inMemory = { ...room, storage: 'memory' } as const;
const groups = await Promise.all([openRoom({ ...room, database }), openRoom(inMemory), openRoom(inMemory)]);
await Promise.all(groups.map((group) => group.propose('+1')));
const counts = await Promise.all(groups.map(async (group) => (await group.read()).value));
process.stdout.write(`${counts.join(' ')}\n`);
process.exit();
