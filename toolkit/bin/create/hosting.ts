/** `flotilla create --hosted`: replaces a signaling Worker with a hosting Worker, for `project-files.ts`. */
import type { Files } from './library.ts';

const workerEdits = [
  ["import { signalingWorker } from 'flotilla/signaling-worker';", "import { hostingWorker } from 'flotilla/edge';"],
  ['signalingWorker(', 'hostingWorker('],
] as const;
const pageOption = "signaling: '/signaling'";

/** The section of a README that explains these edits. */
const instructions = /^## Let the Worker host (.*)\n(?:(?!## ).*\n)*/m;
const description = `## The Worker hosts $1

Users can write and join while nobody else is online. **The Worker can read the data, and edits wait while it is down.**
[Hosting on Cloudflare](../../docs/server/hosting-worker.md) covers its limits and the capacity of the free plan.

Back up $1 every night with \`npx flotilla backup SITE_URL ../backup --keep-days 30\`, and **keep that folder private**. If the Worker loses its storage,
\`npx flotilla restore SITE_URL ../backup\` brings them back. Both need [an operator's token](../../docs/server/hosting-worker.md#back-up-and-restore).

`;

/** Whether the files of an application have a signaling Worker. */
export const canBeHosted = (files: Files): boolean =>
  files.get('worker.js')?.toString().includes(workerEdits[0][0]) === true;

export function withHosting(files: Files): Files {
  const edit = (path: string, content: Buffer | string): Buffer | string => {
    const text = content.toString();
    if (path === 'worker.js') return workerEdits.reduce((edited, [from, to]) => edited.replace(from, to), text);
    if (path.endsWith('.md')) return text.replace(instructions, description);
    return text.includes(pageOption) ? text.replaceAll(pageOption, "server: '/signaling'") : content;
  };
  return new Map([...files].map(([path, content]) => [path, edit(path, content)]));
}
