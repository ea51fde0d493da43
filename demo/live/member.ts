/** A member of the live view's cluster. It runs in a frame, and shows its own copy of the state. */
import { openFromUrl } from 'flotilla';
import { breakableLinks } from '../../toolkit/devtools/link-breaker.ts';
import { frameName, frameOptions, handOver } from '../cluster/member-frame.ts';
import { ClassMember } from './class-member.ts';
import { classOptions } from './class-presence.ts';

const breaker = breakableLinks();
const name = frameName ?? 'A';
const main = document.querySelector('main');
main?.setAttribute('aria-label', `State of member ${name}`);

const group = await openFromUrl({ ...classOptions, ...frameOptions });
group.subscribe((table) => {
  const rows = Object.entries(table).map(([key, value]) => `${key} = ${value}`);
  main?.replaceChildren(...rows.map((textContent) => Object.assign(document.createElement('div'), { textContent })));
});
handOver(group, new ClassMember(group, { name, namedAt: 0 }, breaker));
