/** Bugs of personal links, which show that the model of the plan `personal-links` notices a wrong admission. */
import type { ServerMutant } from './server-mutant.ts';

const folder = 'src/features/access-control/personal';

export const personalLinkMutants: readonly ServerMutant[] = [
  {
    name: 'replaced-link-lives',
    bug: "a new personal link does not end its user's earlier one",
    breaks: ['rights'],
    focus: 'personal-links',
    edits: [{ file: `${folder}/group-personal-links.ts`, right: 'this.#linksBefore(device)', wrong: '[]' }],
  },
  {
    name: 'link-enrols-stranger',
    bug: "an owner's personal link admits her new browser as another user",
    breaks: ['rights'],
    focus: 'personal-links',
    edits: [
      { file: `${folder}/link-devices.ts`, right: 'isForDevice: true', wrong: 'isForDevice: hasLinkMark(device)' },
    ],
  },
];
