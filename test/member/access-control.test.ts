/** Members of an access-controlled group in virtual time. Signatures are verified synchronously by default. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import { type HostId, hostOf, type PersonId } from '../../src/ids.ts';
import {
  encodeCommand,
  encodePayload,
  proofBytes,
  type SessionId,
  signedMarker,
} from '../../src/machine/log/log-command.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { commandStatement, type Operation } from '../../src/features/access-control/table/operations.ts';
import type { DeviceKeys, AccessPolicyInit } from '../../src/features/access-control/member/signed-commands.ts';
import { simKeys, simAccessControl } from '../../toolkit/world/sim-access-control.ts';
import type { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { isReceiptSession } from '../../src/machine/log/disguises.ts';
import { receiptAt } from '../../src/member/receipts/receipt-log.ts';
import type { MemberMessage, Propose } from '../../src/transport/messages.ts';
import { type Proposal, World } from './world.ts';
import { proposeOperation, tableOf } from '../../src/features/access-control/member/access-policy.ts';

/** Records each command with its author. */
const talk = defineMachine({
  name: 'talk',
  initial: [] as string[],
  may: 'editor',
  apply: (state, text: string, { author }) => ({ state: [...state, `${author.id}: ${text}`], result: author.role }),
});

class Talk extends World<string[], string, string> {
  constructor(names = ['A.1', 'B.1', 'C.1'], options: ConstructorParameters<typeof World>[2] = {}, keeps = false) {
    super(talk, names, options, keeps);
  }

  /** The index of the last entry before a forced recovery, or null if there was none. */
  recoveredAt: number | null = null;

  /** Returns the duration of each signature verification in milliseconds. Null means synchronous. */
  checkMs: (() => number) | null = null;

  /** The member that has made each verification. */
  readonly checkers: string[] = [];

  protected override usersOf(id: NodeId, clock: VirtualClock): AccessPolicyInit {
    const accessControl = simAccessControl(id, {
      generationAt: (index) => (index > (this.recoveredAt ?? Infinity) ? 'later' : ''),
    });
    const { keys } = accessControl;
    const check: DeviceKeys['check'] = (key, signature, statement, checked) => {
      this.checkers.push(id);
      const ms = this.checkMs?.() ?? 0;
      const later = (signer: HostId | null): void => void clock.after(ms, () => checked(signer));
      keys.check(key, signature, statement, ms === 0 ? checked : later);
    };
    return { ...accessControl, keys: { ...keys, check } };
  }

  /** Elects a leader, waits until access control is enabled with all members as owners, and returns the leader. */
  begin(): string {
    const leader = this.elect();
    this.clock.until(() => this.tables.every((table) => table?.isEnabled === true), 'access control');
    return leader;
  }

  get tables() {
    return [...this.processes.values()].map(({ member }) => tableOf(member));
  }

  settled<Result>(proposals: readonly Proposal<Result>[]): unknown[] {
    this.clock.until(() => proposals.every(({ outcome }) => outcome !== null), 'outcomes');
    return proposals.map(({ outcome }) => (outcome?.kind === 'applied' ? outcome.result : outcome?.error.code));
  }

  says(name: string, text: string): unknown {
    return this.settled([this.propose(name, text)])[0];
  }

  does(name: string, operation: Operation): unknown {
    const proposal: { outcome: Proposal<string>['outcome'] } = { outcome: null };
    proposeOperation(this.member(name), operation, (outcome) => (proposal.outcome = outcome));
    this.clock.until(() => proposal.outcome !== null, 'an outcome');
    return proposal.outcome?.kind === 'applied' ? proposal.outcome.result : proposal.outcome?.error.message;
  }

  agree(): string[] {
    const members = [...this.processes.values()].map(({ member }) => member);
    const last = Math.max(...members.map(({ appliedIndex }) => appliedIndex));
    this.clock.until(() => members.every(({ appliedIndex }) => appliedIndex >= last), 'the same index');
    const { state } = this.member('A.1');
    for (const other of members) expect(other.state).toEqual(state);
    return state;
  }
}

class SealedTalk extends Talk {
  protected override sealing() {
    return { region: () => ({ timeZone: 'UTC', locale: 'en-US' }) };
  }
}

const user = (id: string): PersonId => id as PersonId;

describe('access control', () => {
  test('P2 each command has its author, on every member', () => {
    const group = new Talk();
    group.begin();
    const proposals = ['A.1', 'B.1', 'C.1', 'B.1'].map((name, i) => group.propose(name, `${i}`));
    expect(group.settled(proposals)).toEqual(['owner', 'owner', 'owner', 'owner']);
    expect([...group.agree()].sort()).toEqual(['A: 0', 'B: 1', 'B: 3', 'C: 2']);
  });

  test('K8 a small state is snapshotted early, so that a restart verifies fewer signatures', () => {
    const group = new Talk(['A.1', 'B.1', 'C.1'], { snapshots: { entries: 100, bytes: 1e6 } });
    group.begin();
    group.settled(Array.from({ length: 30 }, (_, i) => group.propose('A.1', `${i}`)));
    const snapshots = () => [...group.processes.values()].map(({ disk }) => disk.state?.snapshot?.index ?? 0);
    group.clock.until(() => snapshots().every((index) => index > 10), 'snapshots');
    expect(group.agree()).toHaveLength(30);
  });

  test('P2 a command that is unsigned or signed by another device has no effect and consumes no sequence number', () => {
    const group = new Talk();
    const leader = group.begin();
    const [victim = '', forger = ''] = group.followers();
    expect(group.says(victim, 'one')).toBe('owner');
    const sent = group.sent.findLast((message) => message.kind === 'Propose' && message.from === victim);
    const session = (sent?.kind === 'Propose' ? sent.session : '') as SessionId;
    expect(session.startsWith(`${hostOf(victim as NodeId)}.`)).toBe(true);

    const payload = encodeCommand(talk, 'forged');
    const place = { session, sequence: 2 };
    const signed = new Uint8Array(1 + proofBytes + payload.byteLength);
    simKeys(hostOf(forger as NodeId)).sign(commandStatement('group', '', place, payload), (proof) => {
      signed.set([signedMarker, ...proof, ...payload]);
    });
    const from = forger as NodeId;
    const to = leader as NodeId;
    for (const forged of [signed, payload]) {
      group
        .member(leader)
        .receive({ kind: 'Propose', from, to, proposer: victim as NodeId, ...place, known: 1, payloads: [forged] });
      group.clock.pass(50);
    }
    expect(group.says(victim, 'two')).toBe('owner');
    const name = hostOf(victim as NodeId);
    expect(group.agree()).toEqual([`${name}: one`, `${name}: two`]);
  });

  test('P2 a command that was signed in an earlier generation cannot be replayed', () => {
    const group = new Talk();
    const leader = group.begin();
    const [author = ''] = group.followers();
    group.loses = ({ kind }) => kind === 'Propose';
    group.propose(author, 'lost');
    const isSent = () => group.sent.some(({ kind, from }) => kind === 'Propose' && from === author);
    group.clock.until(isSent, 'the command to be sent');
    const sent = group.sent.findLast(({ kind, from }) => kind === 'Propose' && from === author);
    group.close(author);
    group.loses = () => false;
    group.reopen(author);
    group.recoveredAt = group.member(leader).status().lastIndex;
    if (sent !== undefined) group.member(leader).receive(sent);
    group.clock.pass(500);
    expect(group.says(author, 'new')).toBe('owner');
    expect(group.agree()).toEqual([`${hostOf(author as NodeId)}: new`]);
  });

  test('C40 a member does not verify the receipt that it has signed, and the others do', () => {
    const group = new SealedTalk();
    group.begin();
    const [author = ''] = group.followers();
    group.says(author, 'one');
    group.clock.pass(100);
    group.checkers.length = 0;
    const members = [...group.processes.values()].map(({ member }) => member);
    group.clock.until(() => members.every(({ components }) => components.machine.receipt !== null), 'the receipt');
    expect(group.checkers.toSorted()).toEqual([...group.processes.keys()].filter((name) => name !== author));
  });

  test('C40 a receipt with another digest than the signed one counts nowhere, not even at its sender', () => {
    const group = new SealedTalk();
    const leader = group.begin();
    const [author = ''] = group.followers();
    const isReceipt = (message: MemberMessage): message is Propose =>
      message.kind === 'Propose' && isReceiptSession(message.session);
    group.loses = isReceipt;
    group.says(author, 'one');
    group.clock.until(() => group.sent.some(isReceipt), 'the receipt to be sent');
    const genuine = group.sent.find(isReceipt) ?? expect.fail();
    const position = group.member(leader).status().lastIndex + 1;
    const payloads = genuine.payloads.map((signed) => signed.with(-1, (signed.at(-1) ?? 0) ^ 1));
    group.member(leader).receive({ ...genuine, payloads });
    const members = [...group.processes.values()].map(({ member }) => member);
    group.clock.until(() => members.every(({ appliedIndex }) => appliedIndex >= position), 'the forged receipt');
    expect(receiptAt(group.member(author).components.raft, position)).not.toBeNull();
    expect(members.map(({ components }) => components.machine.receipt)).toEqual([null, null, null]);
  });

  test('commands proposed offline are signed when they are sent, even after a restart', () => {
    const group = new Talk(['A.1', 'B.1', 'C.1'], {}, true);
    const leader = group.begin();
    const [author = ''] = group.followers();
    group.isolate(author);
    group.propose(author, 'one');
    group.propose(author, 'two');
    group.clock.pass(2000);
    group.close(author);
    group.heal();
    group.reopen(author);
    const name = hostOf(author as NodeId);
    group.clock.until(() => group.member(leader).state.length === 2, 'the commands');
    expect(group.agree()).toEqual([`${name}: one`, `${name}: two`]);
  });

  test('P2 all members apply entries in the same order when signature verifications finish out of order', () => {
    const group = new Talk();
    group.begin();
    const times = [300, 20, 400, 5];
    let checks = 0;
    group.checkMs = () => times[checks++ % times.length] ?? 0;
    const [before] = group.tables;
    expect(before?.isEnabled).toBe(true);
    const proposals = ['A.1', 'B.1', 'C.1', 'A.1', 'B.1', 'C.1'].map((name, i) => group.propose(name, `${i}`));
    expect(group.settled(proposals)).toEqual(Array.from({ length: 6 }, () => 'owner'));
    expect(group.agree()).toHaveLength(6);
    // A lagging member catches up while entries wait for verification.
    group.isolate('C.1');
    for (let i = 0; i < 30; i++) group.says(group.leader === 'C.1' ? 'B.1' : (group.leader ?? ''), `more ${i}`);
    group.heal();
    expect(group.says('C.1', 'last')).toBe('owner');
    expect(group.agree()).toHaveLength(37);
  });

  test('P4 the commands of a user demoted to reader are refused from that entry on', () => {
    const group = new Talk();
    group.begin();
    expect(group.does('A.1', { kind: 'role', user: user('B'), role: 'reader' })).toEqual([]);
    expect(group.says('B.1', 'x')).toBe('NOT_ALLOWED');
    group.does('A.1', { kind: 'role', user: user('B'), role: 'editor' });
    expect(group.says('B.1', 'y')).toBe('editor');
    expect(group.does('B.1', { kind: 'remove', user: user('C') })).toMatch('the role editor may not do this');
    expect(group.agree()).toEqual(['B: y']);
  });

  test('P5 commands of a user who was removed are not sent, and can be withdrawn', () => {
    const group = new Talk();
    group.begin();
    group.does('A.1', { kind: 'remove', user: user('C') });
    group.clock.until(() => tableOf(group.member('C.1'))?.user(user('C')) === null, 'it to know');
    const proposal = group.propose('C.1', 'still here');
    group.clock.pass(2000);
    expect(proposal.sequence).toBeNull();
    expect(proposal.withdraw()).toBe(true);
    expect(group.member('A.1').state).toEqual([]);
  });

  test('the optimistic state includes only commands that the local user may run, with that user as author', () => {
    const group = new Talk();
    group.begin();
    group.does('A.1', { kind: 'role', user: user('B'), role: 'reader' });
    group.agree();
    for (const name of ['A.1', 'B.1']) group.propose(name, 'x');
    expect([group.member('A.1').optimistic, group.member('B.1').optimistic]).toEqual([['A: x'], []]);
  });

  test('K5 users and roles are restored from a snapshot after a restart', () => {
    const group = new Talk(['A.1', 'B.1', 'C.1'], { snapshots: { entries: 10, bytes: 1_000_000 } });
    group.begin();
    group.does('A.1', { kind: 'role', user: user('C'), role: 'judge' });
    for (let i = 0; i < 30; i++) group.says('A.1', `${i}`);
    group.close('C.1');
    for (let i = 30; i < 60; i++) group.says('A.1', `${i}`);
    group.reopen('C.1');
    expect(group.says('C.1', 'back')).toBe('judge');
    expect(group.agree()).toHaveLength(61);
    for (const table of group.tables) expect(table?.encode()).toEqual(group.tables[0]?.encode());
  });

  test('a command from a device that is not in the access-control table stays pending', () => {
    const group = new Talk();
    group.begin();
    const payload = encodePayload({ kind: 'command', version: 1, body: Uint8Array.of(0) });
    expect(payload[0]).not.toBe(signedMarker);
    group.join('D.1');
    const proposal = group.propose('D.1', 'x');
    group.clock.pass(1000);
    expect(proposal.outcome).toBeNull();
    expect(tableOf(group.member('A.1'))?.device('D' as HostId)).toBeNull();
  });
});
