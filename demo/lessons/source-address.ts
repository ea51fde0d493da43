/** Resolves the `source` of a lesson or a task to an address at which a student can read it. */

const paper = 'https://raft.github.io/raft.pdf';
const dissertation = 'https://github.com/ongardie/dissertation';

/** The pages of the paper's extended version, by the first section or figure that a source names. */
const pages: Readonly<Record<string, number>> = {
  'section 2': 2,
  'section 5': 3,
  'figure 2': 4,
  'section 5.1': 5,
  'section 5.2': 5,
  'section 5.3': 6,
  'section 5.4.1': 8,
  'section 5.4.2': 8,
  'section 5.6': 10,
  'section 6': 10,
  'section 7': 11,
  'section 8': 13,
};

/** @returns null for a source that is neither the paper, the dissertation nor a page of the documentation */
export function sourceAddress(source: string): string | null {
  if (source.startsWith('Ongaro’s dissertation')) return dissertation;
  if (/^docs\/.+\.md$/.test(source)) return `../${source.replace(/md$/, 'html')}`;
  if (!source.startsWith('Raft paper')) return null;
  const [, part, number] = /(section|figure)s? ([\d.]*\d)/.exec(source) ?? [];
  const page = pages[`${part} ${number}`];
  return page === undefined ? paper : `${paper}#page=${page}`;
}
