/** The panel of the member selected in the ring, with the available actions. */
import type { NodeId } from 'flotilla';
import { type ReactElement, useState } from 'react';
import { Button } from 'react-aria-components';
import { lastOf, type MemberPicture } from '../../toolkit/trace/picture.ts';
import { letterOf, standing } from '../view/names.ts';
import type { DemoGroup } from './class-presence.ts';
import { type Classroom, cutMs } from './classroom.ts';
import { sentenceFor } from './sentences.ts';

interface MemberPanelProps {
  readonly group: DemoGroup | null;
  readonly classroom: Classroom;
  readonly member: MemberPicture;
}

export function MemberPanel({ group, classroom, member }: MemberPanelProps): ReactElement {
  const [problem, setProblem] = useState('');
  const id = classroom.idOf(member.id);
  const isUnseen = member.condition === 'gone' && member.term === 0;
  const lead = (of: NodeId): void => {
    setProblem('');
    group?.members.transferLeadership(of).catch((error: unknown) => {
      setProblem(sentenceFor(error));
    });
  };
  return (
    <section className="panel classmember" aria-label={`Member ${letterOf(member.id)}`}>
      <h2>
        <bdi>{letterOf(member.id)}</bdi> <small>{standing(member)}</small>
      </h2>
      {isUnseen ? (
        <p className="quiet">This page has not seen its term or its log.</p>
      ) : (
        <dl>
          <div>
            <dt>Term</dt>
            <dd>{member.term}</dd>
          </div>
          <div>
            <dt>Voted for</dt>
            <dd>{member.vote === null ? 'none' : letterOf(member.vote)}</dd>
          </div>
          <div>
            <dt>Last index</dt>
            <dd>{lastOf(member.log)}</dd>
          </div>
          <div>
            <dt>Committed</dt>
            <dd>{member.commit}</dd>
          </div>
        </dl>
      )}
      {id !== undefined && (
        <div className="button-row">
          <Button
            onPress={() => {
              classroom.cut(member.id, null);
            }}
          >
            Isolate for {cutMs / 1000} s
          </Button>
          {member.role !== 'leader' && member.voters.includes(member.id) && (
            <Button
              onPress={() => {
                lead(id);
              }}
            >
              Make leader
            </Button>
          )}
        </div>
      )}
      <p role="status">{problem}</p>
    </section>
  );
}
