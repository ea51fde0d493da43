/** Figure 2 of the paper beside a running member: its state, and the rules that it follows at this moment. */
import type { NodeId } from 'flotilla';
import type { ReactElement } from 'react';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import type { Player } from '../lab/player.ts';
import { useFrame } from '../lab/use-frame.ts';
import { leaderOf } from '../view/timeline.ts';
import { entryText, letterOf, standing } from '../view/names.ts';
import { paperRules, rulesAt } from './paper-rules.ts';
import './paper-summary.css';

interface PaperSummaryProps {
  readonly player: Player;
  /** The leader, if no member is chosen. */
  readonly chosen: NodeId | undefined;
}

export function PaperSummary({ player, chosen }: PaperSummaryProps): ReactElement | null {
  const { picture, time } = useFrame(player, (frame) => frame);
  const member = picture.members.get(chosen ?? leaderOf(picture)?.id ?? ('S1' as NodeId));
  if (member === undefined) return null;
  const active = rulesAt(player.recording, member.id, time);
  return (
    <section className="panel paper-summary" aria-label={`Figure 2 for ${letterOf(member.id)}`}>
      <State member={member} />
      {Object.entries(paperRules).map(([group, rules]) => (
        <div key={group} className={group === standing(member) ? 'is-role' : undefined}>
          <h3>{group}</h3>
          <ul>
            {Object.entries(rules).map(([rule, text]) => (
              <li key={rule} className={(active as ReadonlySet<string>).has(rule) ? 'acts' : undefined}>
                {text}
              </li>
            ))}
          </ul>
        </div>
      ))}
    </section>
  );
}

function State({ member }: { readonly member: MemberPicture }): ReactElement {
  const { id, term, vote, log, commit, applied, progress, role, condition } = member;
  const isRunning = condition === 'running';
  const others = [...progress].filter(([other]) => other !== id);
  const list = (field: 'next' | 'match'): string =>
    others.map(([other, known]) => `${letterOf(other)}: ${known[field]}`).join(', ');
  const entries = log.entries.map((entry) => `${entry.term} ${entryText(entry)}`).join(' | ');
  const facts: readonly (readonly [name: string, value: string | number, kind: string])[] = [
    ['currentTerm', term, 'on disk'],
    ['votedFor', vote === null ? 'none' : letterOf(vote), 'on disk'],
    ['log[ ]', entries === '' ? 'empty' : entries, 'on disk'],
    ['commitIndex', isRunning ? commit : '', 'in memory'],
    ['lastApplied', isRunning ? applied : '', 'in memory'],
    ['nextIndex[ ]', role === 'leader' ? list('next') : '', 'leader'],
    ['matchIndex[ ]', role === 'leader' ? list('match') : '', 'leader'],
  ];
  return (
    <div>
      <h3>
        {letterOf(id)}: {standing(member)}
      </h3>
      <table>
        <tbody>
          {facts.map(([name, value, kind]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>{value}</td>
              <td className="quiet">{kind}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
