/** Aborting a call that opens a group, and closing open groups and hosts. */
import { describe, expect, test } from 'vitest';
import { version } from '../../signaling-server/version.ts';
import { openUnlessAborted } from '../../src/group/calls.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { turns } from '../group/groups.ts';
import { signalingUrl, list, Tabs } from './tabs.ts';

describe('opening a group', () => {
  test('does nothing if the signal is already aborted', async () => {
    const host = new Tabs().open(0);
    const open = () => host.create(list, signalingUrl);
    const opening = openUnlessAborted(AbortSignal.abort('never mind'), open, 'unknown');
    await expect(opening).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done', cause: 'never mind' });
    expect(await host.groups()).toEqual([]);
  });

  test('rejects immediately on abort, and closes the group once it has opened', async () => {
    const tabs = new Tabs();
    const host = tabs.open(0);
    const controller = new AbortController();
    const made = host.create(list, signalingUrl);
    const opening = openUnlessAborted(controller.signal, () => made, 'unknown');
    controller.abort('never mind');
    await expect(opening).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown', cause: 'never mind' });
    expect((await tabs.outcome(made)).status().stopped).toMatchObject({ code: 'CLOSED' });
    const records = await host.groups();
    expect(records).toHaveLength(1);
    expect(host.openGroups).toBe(0);
    // The group can be opened again.
    const [record] = records;
    if (record === undefined) throw new Error('nothing is stored');
    const group = await tabs.outcome(
      openUnlessAborted(new AbortController().signal, () => host.open(list, record), 'not-done'),
    );
    expect(await tabs.outcome(group.propose('x'))).toBe(1);
  });

  test('rejects with the original error on failure, and ignores a failure after an abort', async () => {
    const mistake = new Error('a mistake');
    const fail = (): Promise<never> => Promise.reject(mistake);
    await expect(openUnlessAborted(undefined, fail, 'unknown')).rejects.toBe(mistake);
    const controller = new AbortController();
    const { promise: later, reject } = Promise.withResolvers<never>();
    const opening = openUnlessAborted(controller.signal, () => later, 'unknown');
    controller.abort();
    await expect(opening).rejects.toMatchObject({ code: 'ABORTED' });
    // Neither the caller nor the process gets the late error.
    reject(mistake);
    await turns();
  });
});

describe('a group or host', () => {
  test('is closed by Symbol.asyncDispose', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(1);
    const [host] = hosts;
    const [group] = groups;
    if (host === undefined || group === undefined) throw new Error('no group');
    await group[Symbol.asyncDispose]();
    expect(group.status().stopped).toMatchObject({ code: 'CLOSED' });
    expect(host.openGroups).toBe(0);
    const again = await tabs.outcome(host.join(list, decodeInvite(group.invite)));
    await host[Symbol.asyncDispose]();
    expect(again.status().stopped).toMatchObject({ code: 'CLOSED' });
    // Closing again does nothing.
    group.close();
    await host[Symbol.asyncDispose]();
  });

  test('rejects diagnose() with ABORTED if its signal is aborted', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [group] = groups;
    const signal = AbortSignal.abort();
    await expect(group?.diagnose({ signal })).rejects.toMatchObject({ code: 'ABORTED' });
    expect(await group?.diagnose()).toMatchObject({ signaling: 'connected', version });
  });
});
