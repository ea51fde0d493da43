/** The compression of batches of commands in transfer, between real hosts in virtual time. */
import { randomBytes } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { isCompressing } from '../../../src/encoding/gzip.ts';
import type { Group } from '../../../src/group/group.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { decodeFrame, encodeFrame } from '../../../src/transport/wire/frame-codec.ts';
import { intruder, list, signalingUrl } from '../../host/tabs.ts';
import { Browsers, sayings } from '../access-control/browsers.ts';

const compressing = { compression: true, autopilot: false };
const commands = Array.from({ length: 400 }, (_, i) => `move card ${i} to the column of finished work`.repeat(4));
const commandBytes = commands.join('').length;

const bulkBytes = (group: Pick<Group<unknown, never, unknown>, 'metrics'>, direction: 'sent' | 'received'): number =>
  group.metrics().traffic[direction].bulk.bytes;

class Pages extends Browsers {
  /** The kinds of the frames that have arrived in compressed form. */
  readonly compressedKinds = new Set<string>();
  override isDiskBusy = isCompressing;
  override onFrame = (_at: number, _receiver: number, frame: Uint8Array): void => {
    const { message } = decodeFrame(frame);
    if (message.kind === 'Compression' && message.step === 'chunk')
      this.compressedKinds.add(decodeFrame(new Uint8Array(gunzipSync(message.data))).message.kind);
  };

  /** Proposes all commands at once. */
  burst(group: { propose(command: string): Promise<number> }): Promise<number[]> {
    return this.outcome(Promise.all(commands.map((command) => group.propose(command))));
  }
}

test.each([true, false])('a burst is proposed and replicated in order, with compression %s', async (compression) => {
  const pages = new Pages();
  const leader = await pages.opened((await pages.browser(0)).create(list, signalingUrl, compressing));
  const follower = await pages.outcome((await pages.browser(1)).join(list, leader.invite, { compression }));
  await pages.burst(follower);
  await pages.burst(leader);
  await pages.outcome(follower.barrier());
  expect(follower.state).toEqual([...commands, ...commands]);
  expect([...pages.compressedKinds]).toEqual(compression ? ['Propose', 'AppendEntries'] : []);
  for (const direction of ['sent', 'received'] as const) {
    if (compression) expect(bulkBytes(follower, direction)).toBeLessThan(commandBytes / 4);
    else expect(bulkBytes(follower, direction)).toBeGreaterThan(commandBytes);
  }
});

test('a replica that pulls the log receives compressed entries', async () => {
  const pages = new Pages();
  const options = { ...compressing, settings: { maxLearners: 0 }, snapshots: { newcomersSkipLog: false } };
  const leader = await pages.opened((await pages.browser(0)).create(list, signalingUrl, options));
  await pages.burst(leader);
  const observer = await pages.outcome((await pages.browser(1)).join(list, leader.invite, options));
  await pages.until(() => observer.state.length === commands.length, 'the entries');
  expect(observer.state).toEqual(commands);
  expect([...pages.compressedKinds]).toEqual(['CommittedEntries']);
  expect(bulkBytes(observer, 'received')).toBeLessThan(commandBytes / 4);
});

test.each([
  ['is small', new Uint8Array(3000)],
  ['does not shrink', new Uint8Array(randomBytes(20_000))],
  ['would expand beyond the limit', new Uint8Array(300_000)],
])('a command that %s is sent as it is', async (_, command) => {
  const apply = (_state: number, bytes: Uint8Array) => ({ state: bytes.length, result: null });
  const machine = defineMachine({ name: 'length', initial: 0, apply });
  const pages = new Pages();
  const leader = await pages.opened((await pages.browser(0)).create(machine, signalingUrl, compressing));
  const follower = await pages.outcome((await pages.browser(1)).join(machine, leader.invite, compressing));
  await pages.outcome(follower.propose(command));
  expect(follower.state).toBe(command.length);
  expect([...pages.compressedKinds]).toEqual([]);
});

test('with access control, signed commands are compressed and keep their author', async () => {
  const pages = new Pages();
  const owner = await pages.opened((await pages.browser(0)).create(sayings, signalingUrl, compressing));
  const editor = await pages.outcome((await pages.browser(1)).join(sayings, owner.invite, compressing));
  await pages.burst(editor);
  expect(owner.state).toEqual(commands.map((text) => ({ by: pages.user(1), text })));
  expect(pages.compressedKinds).toContain('Propose');
  expect(bulkBytes(editor, 'sent')).toBeLessThan(commandBytes);
});

test('a user who is demoted while proposing a large batch learns the outcome, and still receives entries', async () => {
  const pages = new Pages();
  const owner = await pages.opened((await pages.browser(0)).create(sayings, signalingUrl, compressing));
  const user = await pages.outcome((await pages.browser(1)).join(sayings, owner.invite, compressing));
  await pages.outcome(user.propose('allowed'));
  pages.delayMs = 100;
  await pages.outcome(owner.users.setRole(pages.user(1), 'reader'));
  const proposals = Array.from({ length: 10 }, () => user.propose('x'.repeat(800)));
  const outcomes = await pages.outcome(Promise.allSettled(proposals));
  expect(outcomes).toMatchObject(proposals.map(() => ({ reason: { code: 'NOT_ALLOWED' } })));
  expect(pages.compressedKinds).toContain('Propose');
  const before = bulkBytes(user, 'received');
  await pages.outcome(owner.propose('x'.repeat(50_000)));
  await pages.until(() => user.state.length === 2, 'the entry');
  expect(bulkBytes(user, 'received') - before).toBeLessThan(5000);
});

test('a compressed frame from a read-only member is refused without being decompressed', async () => {
  const pages = new Pages();
  const leader = await pages.opened((await pages.browser(0)).create(list, signalingUrl, compressing));
  const { member: from, links, state } = await intruder(pages, leader.readOnlyInvite);
  const data = gzipSync(new Uint8Array(1_000_000));
  pages.onFrame = () => undefined;
  links[0]?.send(
    encodeFrame(leader.id, { kind: 'Compression', from, to: leader.memberId, step: 'chunk', data }),
    'bulk',
  );
  await pages.until(() => state.refusals.length > 0, 'the refusal');
  expect(state.refusals[0]).toBe('read-only');
});
