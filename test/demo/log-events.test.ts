/** Tests that the visualizer's events list every truncation and every retry, and that retried entries are marked. */
import type { NodeId } from 'flotilla';
import { expect, test } from 'vitest';
import { letterOf } from '../../demo/view/names.ts';
import { Timeline, type TimelineEvent } from '../../demo/view/timeline.ts';
import { SimulatedCluster } from '../../toolkit/simulation/simulated-cluster.ts';
import { draw, emptyPicture, lastOf } from '../../toolkit/trace/picture.ts';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { EntryRecord } from '../../toolkit/trace/records.ts';
import { cases, fullTier } from '../cases.ts';
import { randomRun, recordingOf } from './random-runs.ts';

const seeds = Array.from({ length: cases(16) }, (_, i) => i + 1);
const runs = seeds.map((seed) => randomRun(seed));

const eventsOf = (recording: Recording, wanted: TimelineEvent['topic']): TimelineEvent[] =>
  new Timeline(recording).events.filter(({ topic }) => topic === wanted);
const appendsOf = ({ records }: Recording): EntryRecord[] =>
  records.flatMap((record) => (record.name === 'Replicate' ? [record.entry] : []));

/** Isolates the leader A with the write x = 2, lets the others write x = 3 and more, and heals the network. */
function minorityWrite(furtherWrites: number): Recording {
  const cluster = new SimulatedCluster({ seed: 7 });
  const write = (value: number): void => {
    cluster.act({ kind: 'write', member: cluster.leader ?? expect.unreachable(), key: 'x', value: String(value) });
  };
  cluster.passTo(6000);
  write(1);
  cluster.passTo(8000);
  cluster.act({ kind: 'part', side: ['n1' as NodeId] });
  write(2);
  cluster.passTo(20_000);
  for (let i = 0; i <= furtherWrites; i++) write(3);
  cluster.passTo(24_000);
  cluster.act({ kind: 'heal-all' });
  cluster.passTo(34_000);
  return recordingOf(cluster);
}

test('the write of a minority is truncated, retried, and appended as a marked entry', () => {
  const recording = minorityWrite(0);
  const timeline = new Timeline(recording);
  expect(timeline.events.filter(({ topic }) => topic !== undefined).map(({ text }) => text)).toMatchInlineSnapshot(`
    [
      "A truncates its log from entry 3 (x = 2): the leader B has an entry of term 2 there, not of term 1. Nothing that it removes was committed.",
      "The client of A has no result yet, so its write is retried (x = 2): A sends it to B.",
      "B appends the retry (x = 2) as a new entry 5 of term 2.",
    ]
  `);
  const commands = appendsOf(recording).filter(({ text }) => text?.startsWith('x'));
  expect(commands.map((entry) => [entry.text, timeline.isRetry(entry)])).toEqual([
    ['x = 1', false],
    ['x = 2', false],
    ['x = 3', false],
    ['x = 2', true],
  ]);
});

test('a snapshot that replaces a conflicting entry is listed as a truncation', () => {
  expect(eventsOf(minorityWrite(40), 'truncation').map(({ text }) => text)).toMatchInlineSnapshot(`
    [
      "A truncates its log from entry 3 (x = 2): the snapshot that it receives covers an entry of term 2 there, not of term 1. Nothing that it removes was committed.",
    ]
  `);
});

test.each([
  ['the rules intact', runs],
  ['a rule that truncates too often', [randomRun(3, { broken: 'truncate-on-short-append' })]],
])('every truncation is listed at its moment, with %s', (_, recordings) => {
  let seen = 0;
  for (const recording of recordings) {
    const decided = recording.records.flatMap((record) =>
      record.name === 'Decision' && record.decision.rule === 'isConflict' && record.decision.verdict === true
        ? [[record.at, record.node]]
        : [],
    );
    const listed = eventsOf(recording, 'truncation').filter(({ text }) => !text.includes('snapshot'));
    expect(listed.map(({ at, nodes }) => [at, ...nodes])).toEqual(decided);
    seen += decided.length;

    let picture = emptyPicture;
    for (const record of recording.records) {
      picture = draw(picture, record);
      if (record.name !== 'SendAppendEntriesResponse') continue;
      const log = picture.members.get(record.node)?.log;
      expect(log && lastOf(log)).toBe(record.last);
    }
  }
  expect(seen).toBeGreaterThan(0);
});

test('every entry that repeats a write is marked, and follows a listed retry by that write’s member', () => {
  let seen = 0;
  for (const recording of runs) {
    const timeline = new Timeline(recording);
    const appended = new Set<string>();
    for (const record of recording.records) {
      if (record.name !== 'Replicate') continue;
      const write = recording.operations.find(({ text }) => text === record.entry.text);
      if (write === undefined) continue;
      if (appended.has(write.text)) expect(timeline.isRetry(record.entry), write.text).toBe(true);
      appended.add(write.text);
      if (!timeline.isRetry(record.entry)) continue;
      const retry = `The client of ${letterOf(write.node)} has no result yet, so its write is retried (${write.text})`;
      expect(timeline.events.find(({ text }) => text.startsWith(retry))?.at, retry).toBeLessThanOrEqual(record.at);
      seen++;
    }
  }
  expect(seen).toBeGreaterThan(0);
});

test('every message that repeats a sequence number is listed as a retry', () => {
  let seen = 0;
  for (const recording of runs) {
    const listed = eventsOf(recording, 'retry').map(({ at, nodes }) => `${at} ${nodes.join()}`);
    const sent = new Set<string>();
    for (const { msg, sent: at } of recording.flights(0, recording.end)) {
      if (msg.kind !== 'Propose' || msg.from !== msg.proposer || msg.count === 0) continue;
      const command = JSON.stringify([msg.session, msg.sequence]);
      if (sent.has(command)) {
        expect(listed).toContain(`${at} ${msg.from}`);
        seen++;
      }
      sent.add(command);
    }
  }
  expect(seen).toBeGreaterThan(0);
});

test('writes of the same value are told apart', { ...fullTier, timeout: 60_000 }, () => {
  const marksOf = (recording: Recording): boolean[] => appendsOf(recording).map(new Timeline(recording).isRetry);
  expect(seeds.map((seed) => marksOf(randomRun(seed, {}, () => 100)))).toEqual(runs.map(marksOf));
});
