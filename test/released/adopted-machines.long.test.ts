/** Released pages share a group with pages that have adopted their machine, and halt at the first release. */
import { expect, test } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { signalingUrl } from '../host/tabs.ts';
import type { ListMachine } from '../machine/releases/lists.ts';
import { previous } from './archives.ts';
import { listProject } from './release-lists.ts';
import { builds } from './virtual-hosts.ts';

type List = Group<string[], string, string>;
type Build = (typeof builds)['today'];

const options = { outbox: true, snapshots: { threshold: 4, trailingEntries: 0 } };
const upgradeRequired = { code: 'UPGRADE_REQUIRED' };

class Team extends Browsers {
  #invite: string | null = null;
  readonly #hosts: Host[] = [];

  /** Reloads the page of a browser. The first page creates the group. */
  async load(number: number, build: Build, machine: ListMachine): Promise<List> {
    this.#hosts[number]?.close();
    let host = await this.browser(number);
    if (build !== builds.today) {
      host = new build.Host({
        database: this.databases[number] ?? expect.fail(),
        clock: this.clock,
        features: build.features,
        connector: this.network.connector(this.host(number), build.wireMinor),
        fillRandom: (bytes) => bytes.set(crypto.getRandomValues(new Uint8Array(bytes.length))),
        idle: () => undefined,
        release: () => undefined,
      });
    }
    this.#hosts[number] = host;
    const invite = this.#invite;
    const group = await this.opened(
      invite ? host.join(machine, invite, options) : host.create(machine, signalingUrl, options),
    );
    this.#invite ??= group.invite;
    await this.pass(10_000);
    return group;
  }

  async write(group: List, item: string): Promise<void> {
    for (let i = 0; i < 5; i++) await this.outcome(group.propose(item));
    await this.pass(5000);
  }
}

const five = (item: string): string[] => Array.from({ length: 5 }, () => item);

test.each([undefined, 'editor'] as const)('C20 is shared until the upgrade, with `may`: %s', async (may) => {
  const { today, [previous]: released } = builds;
  const { deployedBy, first, rival, merged } = listProject(may && { may });
  const deployed = deployedBy(released.defineMachine);
  const team = new Team();
  await team.write(await team.load(0, released, deployed), 'created');
  await team.load(1, released, deployed);
  const old = await team.load(2, released, deployed);

  const owner = await team.load(0, today, first);
  await team.write(owner, 'new');
  await team.write(old, 'old');
  const shared = ['0', ...five('0:created'), ...five('0:new'), ...five('0:old')];
  expect([old.state, old.status().member.halted]).toEqual([shared, null]);
  expect([owner.state, owner.status().member.halted]).toEqual([[...shared, '0>a'], null]);

  await team.load(1, today, first);
  await team.outcome(owner.upgrade());
  await team.write(owner, 'upgraded');
  expect([old.state, old.status().member.halted]).toMatchObject([shared, upgradeRequired]);

  // The log is compacted, so these newcomers halt at a snapshot.
  expect((await team.load(3, released, deployed)).status().member.halted).toMatchObject(upgradeRequired);
  expect((await team.load(3, today, rival)).status().member.halted?.message).toContain(first.fingerprint);

  const expected = [...shared, '0>a', ...five('a:upgraded'), 'a>f'];
  for (const number of [2, 3]) expect((await team.load(number, today, merged)).state).toEqual(expected);
});
