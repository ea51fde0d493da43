import { expect, test } from 'vitest';
import type { MembershipStep } from '../../../../src/core/configuration.ts';
import type { NodeId } from '../../../../src/core/types.ts';
import { explainDecision } from '../../../../src/member/membership/voter-decision.ts';
import { VotersChecker } from '../../../../toolkit/simulation/checkers/voters-checker.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import { eventOf, runOf } from './handmade-members.ts';

const [n1, n2, n3, n4] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId];

/**
 * Returns a function that checks `step` as a proposal by the autopilot of n1, one of three voters, while n1 is
 * connected to `linked`.
 */
function proposes(step: MembershipStep, linked: readonly NodeId[], state = 'replicate', minVoters = 0) {
  const run = runOf('n1', { home: { linked: new Set(linked) }, raft: { progressOf: () => ({ state }) } });
  const change = { kind: 'simple', steps: [step] };
  const reason = explainDecision({ kind: 'demote', id: n2, reason: 'vanished' });
  return () => {
    const checker = new VotersChecker((invariant, message) => {
      throw new Error(`${invariant}: ${message}`);
    }, minVoters);
    checker.traced(run, eventOf(run, { name: 'ChangeConf', change, reason }, 1));
  };
}

test('V1 the checker catches a leader that demotes itself', () => {
  expect(proposes({ kind: 'add-learner', id: n1 }, [n2, n3])).toThrow('V1');
  expect(proposes({ kind: 'add-learner', id: n2 }, [n3])).not.toThrow();
});

test('V2 the checker catches a change without a live majority, and a promotion while a voter is offline', () => {
  expect(proposes({ kind: 'add-learner', id: n2 }, [])).toThrow('V2');
  expect(proposes({ kind: 'add-voter', id: n4 }, [n2, n4])).toThrow('V2');
  expect(proposes({ kind: 'add-voter', id: n4 }, [n2, n3, n4])).not.toThrow();
});

test('V4 the checker catches the demotion of a connected voter that is receiving a snapshot', () => {
  expect(proposes({ kind: 'add-learner', id: n2 }, [n2, n3], 'snapshot')).toThrow('V4');
  expect(proposes({ kind: 'add-learner', id: n2 }, [n3], 'snapshot')).not.toThrow();
});

test('V9 the checker catches a demotion below `minVoters`', () => {
  expect(proposes({ kind: 'add-learner', id: n2 }, [n3], 'replicate', 3)).toThrow('V9');
});
