/** Links in real browsers: each kind passes the acceptance suite, and attackers are refused. */
import type { Page } from 'playwright/test';
import { deriveCredentials, fullAccess } from '../src/identity/derived-keys.ts';
import { decodeInvite } from '../src/identity/invite.ts';
import type { RefusalReason } from '../src/index.ts';
import { joinGroup } from '../src/node/index.ts';
import { encodeFrame, wireMajor } from '../src/transport/wire/frame-codec.ts';
import { crashRenderer } from '../toolkit/playwright/browser.ts';
import { expect, test } from './fixtures.ts';
import { type Intruder, intrude, type IntruderInit, inTheMiddle, newSigner, tapped } from './intruder.ts';
import type { ListMember } from './library.ts';
import { list } from './machine.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';
import type { LinkKind, LinksPage } from './pages/links.ts';
import type { Tampering } from '../test/transport/network/tampered-attempts.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;
declare const linksPage: LinksPage;

for (const kind of ['simple-peer', 'bare', 'broadcast'] as const satisfies readonly LinkKind[]) {
  const tag = kind === 'simple-peer' ? [] : '@long';
  test(
    `a link over ${kind} passes the acceptance suite in a real browser`,
    { tag },
    async ({ browserContext, harness }) => {
      const page = await browserContext.newPage();
      await page.goto(`${harness}links.html`);
      await page.waitForFunction(() => 'linksPage' in globalThis);
      const results = await page.evaluate((which) => linksPage.accept(which), kind);
      expect(results.filter((result) => !result.startsWith('ok'))).toEqual([]);
      expect(results.length).toBeGreaterThan(10);
    },
  );
}

test('a WebRTC link opens only once its session descriptions are set, and closes on data in the unused channel', async ({
  browserContext,
  harness,
}) => {
  const page = await browserContext.newPage();
  await page.goto(`${harness}links.html`);
  await page.waitForFunction(() => 'linksPage' in globalThis);
  // Chromium sometimes exposes the session descriptions late. A fingerprint check before that would mistake the peer
  // for an attacker.
  const { isEarly, bindings } = await page.evaluate(() => linksPage.openWithLateDescriptions());
  expect(isEarly).toBe(false);
  const [one, other] = bindings;
  expect(one.local).toMatch(/^sha-256 ([0-9A-F]{2}:){31}[0-9A-F]{2}$/);
  expect(one).toEqual({ local: other.remote, remote: other.local });
  expect(await page.evaluate(() => linksPage.useUnusedChannel())).toMatchObject({
    reason: 'failed',
    detail: 'received a message on the unused default data channel',
  });
});

for (const kind of ['simple-peer', 'bare'] as const) {
  test(`a failed connection attempt over ${kind} reports whether signaling, ICE or the data channels failed`, async ({
    browserContext,
    harness,
  }) => {
    const page = await browserContext.newPage();
    await page.goto(`${harness}links.html`);
    await page.waitForFunction(() => 'linksPage' in globalThis);
    const reasons = (tampering: Tampering) =>
      page.evaluate(async ([which, how]) => (await linksPage.attempt(which, how)).map(({ reason }) => reason), [
        kind,
        tampering,
      ] as const);
    expect(await reasons('nothing')).toEqual(['opened', 'opened']);
    expect((await reasons('lost answer'))[0]).toBe('no-signaling');
    expect(await reasons('no addresses')).toEqual(['ice-failed', 'ice-failed']);
    expect(await reasons('another fingerprint in the offer')).toEqual(['channels-failed', 'channels-failed']);
    expect(await reasons('another fingerprint in the answer')).toEqual(['channels-failed', 'channels-failed']);
    expect((await reasons('invalid offer')).sort()).toEqual(['ice-failed', 'no-signaling']);
  });
}

test('a link between two tabs closes when one of the tabs crashes, even if its lock was granted late', async ({
  browserContext,
  harness,
}) => {
  const openPage = async (): Promise<Page> => {
    const page = await browserContext.newPage();
    await page.goto(`${harness}links.html`);
    await page.waitForFunction(() => 'linksPage' in globalThis);
    return page;
  };
  const first = await openPage();
  const second = await openPage();
  const frames = (page: Page) => page.evaluate(() => linksPage.tabFrames);
  const ends = () => second.evaluate(() => linksPage.tabEnds);
  await first.evaluate(() => linksPage.delayLocks());
  await first.evaluate(() => linksPage.watchTab('a', 'b'));
  await second.evaluate(() => linksPage.watchTab('b', 'a'));
  // Both tabs send at the same rate, so the first has sent several frames by now.
  await expect.poll(() => frames(first)).toBeGreaterThan(3);
  expect(await frames(second)).toBe(0);

  await first.evaluate(() => linksPage.grantLocks());
  await expect.poll(() => frames(second)).toBeGreaterThan(0);
  expect(await ends()).toEqual([]);
  await crashRenderer(first);
  await expect.poll(ends).toEqual(['closed-by-peer']);
});

test('invalid ICE servers are rejected with INVALID_ARGUMENT, and the tab can then create a group @webrtc', async ({
  cluster,
  lists,
}) => {
  const usual = lists();
  const group = await cluster({
    members: 1,
    ...usual,
    enter: async (page, to) => {
      const created = page.evaluate((signaling) => {
        const iceServers = [{ urls: 'turn:turn.example' }];
        return flotilla.createGroup({ ...options, iceServers, signaling }).then(() => 'created', refusal);
      }, to.signaling);
      expect(await created).toBe('INVALID_ARGUMENT not-done');
      await usual.enter(page, to);
    },
  });
  expect(await group.members[0].propose('x')).toBe(1);
});

const diagnose = (member: ListMember) => member.evaluate((group) => group.diagnose());

test('a Node member and three tabs form a group, and a frozen tab is disconnected and later catches up @webrtc @long', async ({
  cluster,
  lists,
}) => {
  const { members } = await cluster({ members: 3, ...lists() });
  const node = await joinGroup({ storage: 'memory', machine: list, invite: members[0].group?.invite ?? '' });
  const committed = ['a', 'b', 'c', 'node'];
  try {
    for (const [i, member] of members.entries()) expect(await member.propose(member.name)).toBe(i + 1);
    expect(await node.propose('node')).toBe(4);
    for (const member of members) await expect.poll(() => member.state()).toEqual(committed);
    expect(node.state).toEqual(committed);
    const links = async () => (await node.diagnose()).peers.map(({ state }) => state);
    await expect.poll(links).toEqual(['connected', 'connected', 'connected']);
  } finally {
    node.close();
  }

  await test.step('a frozen tab is disconnected, and reconnects and catches up after it resumes', async () => {
    const [frozen, one, other] = members;
    const others = [one, other];
    const seen = async (by: ListMember) => (await diagnose(by)).peers.find(({ host }) => host === frozen.host)?.state;
    for (const member of others) await expect.poll(() => seen(member)).toBe('connected');
    const freezing = await frozen.freeze();
    for (const member of others) await expect.poll(() => seen(member)).not.toBe('connected');
    expect(await one.propose('meanwhile')).toBe(5);
    await freezing.undo();
    for (const member of members) await expect.poll(() => member.state()).toEqual([...committed, 'meanwhile']);
    for (const member of others) await expect.poll(() => seen(member)).toBe('connected');
    expect(await frozen.propose('back')).toBe(6);
  });
});

// All attacks run against one group, because each must leave it working.
test('a group of three tabs rejects forged, replayed and intercepted handshakes, and keeps committing @webrtc @long', async ({
  cluster,
  lists,
  webrtc,
}) => {
  const tabs = await cluster({ members: 3, ...lists() });
  const { members } = tabs;
  const [first] = members;
  const { group, access } = decodeInvite(first.group?.invite ?? '');
  const credentials = await deriveCredentials(group, access);

  const intruders: Intruder[] = [];
  async function enter(bent: Partial<IntruderInit>): Promise<Intruder> {
    const intruder = await intrude({ signalingUrl: tabs.signaling.url, credentials, ...bent });
    intruders.push(intruder);
    return intruder;
  }

  const committed: string[] = [];
  /**
   * Runs one attack, and checks that the group still commits. Without simple-peer, only attacks on the connection
   * itself run, because the others are handled by code that all link types share.
   */
  const attack = async (by: string, action: () => Promise<void>, on?: 'connection'): Promise<void> => {
    if (webrtc === 'bare' && on !== 'connection') return;
    await test.step(by, async () => {
      try {
        await action();
        committed.push(by);
        expect(await first.propose(by)).toBe(committed.length);
        for (const member of members) await expect.poll(() => member.state()).toEqual(committed);
      } finally {
        for (const intruder of intruders.splice(0)) intruder.close();
      }
    });
  };

  /** Returns the reason for each time that the tab `by` refused this attacker. */
  const reasons = async (by: ListMember, { signer }: Intruder) =>
    (await diagnose(by)).refusals.filter(({ peer }) => peer === signer.id).map(({ reason }) => reason);

  /** Checks that every tab has refused the intruder, and for this reason only. */
  async function refusedByAll(intruder: Intruder, reason: RefusalReason): Promise<void> {
    for (const member of members) {
      await expect.poll(async () => new Set(await reasons(member, intruder))).toEqual(new Set([reason]));
    }
    expect(intruder.links).toEqual([]);
  }

  await attack('one that knows the topic, but not the secret: its messages cannot be decrypted', async () => {
    const wrong = await deriveCredentials(group, fullAccess());
    const intruder = await enter({ credentials: { ...wrong, topic: credentials.topic } });
    for (const member of members) {
      await expect.poll(async () => (await diagnose(member)).dropped['not-sealed']).toBeGreaterThan(0);
    }
    expect(intruder.links).toEqual([]);
    expect((await intruder.mesh.diagnose(group)).peers).toEqual([]);
  });

  await attack('one that can decrypt signaling, but cannot prove the secret', async () => {
    const { admissionKey, writerKey } = await deriveCredentials(group, fullAccess());
    const intruder = await enter({ credentials: { ...credentials, admissionKey, writerKey } });
    await refusedByAll(intruder, 'no-secret');
  });

  await attack('one that has a read-only invite, and claims full access', async () => {
    const reader = await deriveCredentials(group, credentials.readOnlyAccess);
    await refusedByAll(await enter({ credentials: { ...reader, kind: 'full' } }), 'no-secret');
  });

  await attack('one that has a wrong key', async () => {
    const own = await newSigner();
    const other = await newSigner();
    // Its signals are signed with the right key, since others would be dropped before the handshake.
    const isHandshake = (message: Uint8Array): boolean => Buffer.from(message).includes('flotilla handshake');
    const sign = (message: Uint8Array): Promise<Uint8Array> => (isHandshake(message) ? other : own).sign(message);
    await refusedByAll(await enter({ signer: { ...own, sign } }), 'wrong-key');
  });

  await attack('one that claims to be a member', async () => {
    const victim = (await first.status()).member.id;
    // The attacker's key and signals identify its real host, so only the member id that it claims is false.
    await refusedByAll(await enter({ member: () => victim }), 'wrong-key');
  });

  await attack(
    'one that replays a handshake',
    async () => {
      const signer = await newSigner();
      // First connects honestly, and records the first two messages of a link: the hello and the proof.
      const perLink = (make: (index: number, message: Uint8Array<ArrayBuffer>) => Uint8Array<ArrayBuffer>) =>
        ((initiator, configuration, listener) => {
          let sent = 0;
          return tapped((message) => make(sent++, message))(initiator, configuration, listener);
        }) satisfies IntruderInit['connect'];
      const frames: Uint8Array<ArrayBuffer>[] = [];
      const observer = await enter({
        signer,
        connect: perLink((index, message) => {
          if (index < 2) frames[index] ??= message.slice();
          return message;
        }),
      });
      await expect.poll(() => observer.links.length).toBe(3);
      observer.close();
      const intruder = await enter({ signer, connect: perLink((index, message) => frames[index] ?? message) });
      // The recorded proof is stale for the host that it was made for, and is addressed to the wrong host for the rest.
      await expect
        .poll(async () => (await Promise.all(members.map((member) => reasons(member, intruder)))).flat())
        .toContain('replayed-handshake');
      expect(intruder.links).toEqual([]);
    },
    'connection',
  );

  await attack(
    'one between a member and a newcomer, as a hostile signaling server can be',
    async () => {
      // The attacker uses its own DTLS certificates.
      await refusedByAll(await enter({ connect: inTheMiddle }), 'swapped-fingerprint');
    },
    'connection',
  );

  await attack('one that speaks another major version of the wire format, and the diagnosis says so', async () => {
    // Byte 0 of a message is its lane, byte 1 is the array header, and byte 2 is the major version.
    const another = tapped((message) => (message[2] === wireMajor ? message.with(2, wireMajor + 1) : message));
    const intruder = await enter({ connect: another });
    await refusedByAll(intruder, 'version');
    for (const member of members) {
      const { peers } = await diagnose(member);
      const mismatch = peers.find(({ host }) => host === intruder.signer.id);
      expect(mismatch?.state).toBe('version-mismatch');
      expect(mismatch?.detail).toContain(`the peer uses wire format version ${wireMajor + 1}`);
    }
  });

  const readOnly = await first.evaluate((of) => of.readOnlyInvite);
  for (const kind of ['Propose', 'RequestVote'] as const) {
    await attack(`one that has a read-only invite, and sends ${kind}`, async () => {
      const intruder = await enter({ credentials: await deriveCredentials(group, decodeInvite(readOnly).access) });
      await expect.poll(() => intruder.links.length).toBe(3);
      for (const link of intruder.links) {
        const { member: from } = intruder;
        const to = link.admissionTo(group)?.member ?? from;
        const term = 1e12;
        // Learners may send these messages, but the group must not adopt the higher term that they carry.
        link.send(encodeFrame(group, { kind: 'HeartbeatResponse', from, to, term, round: 1 }), 'control');
        link.send(encodeFrame(group, { kind: 'ReadIndex', from, to, term, context: 1 }), 'control');
        const frame =
          kind === 'Propose'
            ? encodeFrame(group, {
                kind,
                from,
                to,
                proposer: from,
                session: 'AAAAAAAAAAAAAAAAAAAAAA' as never,
                sequence: 1,
                known: 0,
                payloads: [Uint8Array.of(1)],
              })
            : encodeFrame(group, {
                kind,
                from,
                to,
                term,
                lastIndex: term,
                lastTerm: term,
                transfer: true,
                roundTrip: 0,
              });
        link.send(frame, 'control');
      }
      await expect.poll(() => intruder.refusals.map(({ reason }) => reason)).toEqual(Array(3).fill('read-only'));
      for (const member of members) {
        await expect.poll(() => reasons(member, intruder)).toEqual(['read-only']);
        expect((await member.status()).member.term).toBeLessThan(1e9);
      }
    });
  }

  await test.step('the library rejects the command of a reader locally', async () => {
    const reader = await tabs.join({ invite: readOnly });
    await expect(reader.propose('x')).rejects.toMatchObject({ code: 'READ_ONLY', outcome: 'not-done' });
  });
});
