/** Assembles a template for `flotilla create`: the files of `templates/shared`, and those of one framework. */
import { type Files, filesIn } from './library.ts';

export const templateNames: readonly string[] = ['react', 'vue', 'svelte'];

type Fields = Readonly<Record<string, unknown>>;

const isSection = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const manifestOf = (files: Files): Fields => JSON.parse(files.get('package.json')?.toString() ?? '{}') as Fields;

/** Merges the sections that both manifests have, such as `scripts` and `dependencies`. */
function mergeManifests(shared: Fields, own: Fields): Fields {
  const merged = { ...shared, ...own };
  for (const [name, section] of Object.entries(shared)) {
    const added = own[name];
    if (!isSection(section) || !isSection(added)) continue;
    const entries = Object.entries({ ...section, ...added });
    // npm sorts these when it adds a package, which would clutter the user's diff.
    if (/dependencies$/i.test(name)) entries.sort(([a], [b]) => a.localeCompare(b, 'en'));
    merged[name] = Object.fromEntries(entries);
  }
  return merged;
}

/** @param templates the files of `templates/` */
export function templateFiles(templates: Files, name: string): Files {
  const shared = filesIn(templates, 'shared');
  const own = filesIn(templates, name);
  if (shared.size === 0 || own.size === 0) {
    throw new Error(`This copy of Flotilla lacks the files of the template "${name}". Install it again.`);
  }
  const manifest = mergeManifests(manifestOf(shared), manifestOf(own));
  return new Map([...shared, ...own, ['package.json', JSON.stringify(manifest)]]);
}
