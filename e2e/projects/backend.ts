/** A short script of a backend. `packages.spec.ts` runs it with the packed package, and without native packages. */
import { defineMachine, RaftError } from 'flotilla';
import { createGroup, joinGroup } from 'flotilla/node';

const [step, argument = ''] = process.argv.slice(2);
const machine = defineMachine({ name: 'counter', initial: 0, apply: (n) => ({ state: n + 1, result: n + 1 }) });
const options = { machine, storage: 'memory' } as const;

try {
  const group =
    step === 'join'
      ? await joinGroup({ ...options, invite: argument })
      : await createGroup({ ...options, ...(step === 'create' ? { server: argument } : { signaling: argument }) });
  const count = await group.propose('+1');
  process.stdout.write(`${step === 'join' ? count : group.invite}\n`);
  group.close();
} catch (error) {
  if (!(error instanceof RaftError)) throw error;
  process.stdout.write(`${error.code} ${error.message}\n`);
}
