/** The panel of the member selected in the ring, with the available actions. */
import type { NodeId } from 'flotilla';
import type { MemberPicture } from 'flotilla/devtools';
import { type ReactElement, useState } from 'react';
import { Button } from 'react-aria-components';
import { letterOf, standing } from '../view/names.ts';
import type { Classroom } from './classroom.ts';
import { sentenceFor } from './sentences.ts';
import type { DemoGroup } from './session.ts';

/** The duration of a cut. It is fixed, because a request to heal it could not get through. */
export const cutMs = 10_000;

interface ClassmemberProps {
  readonly group: DemoGroup;
  readonly classroom: Classroom;
  readonly member: MemberPicture;
}

export function Classmember({ group, classroom, member }: ClassmemberProps): ReactElement {
  const [problem, setProblem] = useState('');
  const id = classroom.view.ids.get(member.id);
  const lead = (of: NodeId): void => {
    setProblem('');
    group.members.transferLeadership(of).catch((error: unknown) => {
      setProblem(sentenceFor(error));
    });
  };
  return (
    <section className="panel classmember" aria-label={`Member ${letterOf(member.id)}`}>
      <h2>
        <bdi>{letterOf(member.id)}</bdi> <small>{standing(member)}</small>
      </h2>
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
          <dt>Committed</dt>
          <dd>{member.commit}</dd>
        </div>
      </dl>
      {id !== undefined && (
        <div className="deeds">
          <Button
            onPress={() => {
              classroom.cut(member.id, null, cutMs);
            }}
          >
            Isolate for 10 s
          </Button>
          {member.role !== 'leader' && (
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
