/** Formats the report of a failed test as one static HTML page, without scripts or other resources. */
import { stripVTControlCharacters } from 'node:util';
import { type ClusterRecord, startOf } from './cluster-record.ts';

export interface FailureReport {
  readonly title: string;
  readonly errors: readonly string[];
  /** The result of `Cluster.describe`. */
  readonly members: string;
  readonly record: ClusterRecord;
  /** The names of the other files in the page's folder. */
  readonly files: readonly string[];
}

const maxRows = 5000;
const maxErrors = 10;
const maxErrorLength = 20_000;

/** How the kit's messages refer to a log entry. */
const entryReference = /\bat index (\d+)/g;

const style = `
body { max-width: 70rem; margin: 0 auto; padding: 1rem; font: 15px/1.4 system-ui, sans-serif; color: #1a1a1a; }
h1 { font-size: 1.4rem; }
h2 { font-size: 1.1rem; margin-top: 1.5rem; }
h1, li, pre, td:last-child { overflow-wrap: anywhere; }
pre { padding: 0.75rem; background: #f4f4f4; }
pre, td { font: 13px/1.4 ui-monospace, monospace; white-space: pre-wrap; }
table { width: 100%; border-collapse: collapse; }
th { position: sticky; top: 0; background: white; text-align: left; font-size: 13px; }
th, td { padding: 0.15rem 0.35rem; border-bottom: 1px solid #ddd; vertical-align: top; }
td:first-child { text-align: right; }
td:last-child { width: 100%; unicode-bidi: isolate; }
.fault { background: #fde3e0; }
.error { background: #fff1c2; }
.leader { background: #dfecfb; }
.result { color: #555; }
tr:target { outline: 2px solid #1a1a1a; scroll-margin-top: 40vh; }`;

export function formatReportPage({ title, errors, members, record, files }: FailureReport): string {
  const messages = errors.slice(0, maxErrors).map((error) => escaped(abridged(error)));
  const cited = new Set([...messages.join().matchAll(entryReference)].map(([, index]) => Number(index)));
  const firstRecent = record.events.length - maxRows;
  const shown = record.events.filter(({ index }, i) => i >= firstRecent || (index !== undefined && cited.has(index)));
  const linkToRow = (reference: string, index: string): string =>
    shown.some((event) => event.index === Number(index)) ? `<a href="#entry-${index}">${reference}</a>` : reference;
  const omissions = [...record.omissions];
  const hidden = record.events.length - shown.length;
  if (hidden > 0) omissions.push(`${hidden} early rows are only in the trace.`);
  if (errors.length > maxErrors) omissions.push(`Only the first ${maxErrors} of ${errors.length} errors are shown.`);
  omissions.push(
    'Long values end with “…”. Reads, clicks outside runChaos, and a page’s own commands that never reached the log have no rows.',
  );
  const start = startOf(record);
  const rows = shown.map(({ at, kind, member, text, index }) => {
    const cells = [((at - start) / 1000).toFixed(3), member ?? '', kind, text];
    const id = index === undefined ? '' : ` id="entry-${index}"`;
    return `<tr class="${kind}"${id}>${cells.map((cell) => `<td>${escaped(cell)}</td>`).join('')}</tr>`;
  });
  const links = files.map((name) => `<a href="${encodeURIComponent(name)}">${escaped(name)}</a>`);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="content-security-policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Failed: ${escaped(title)}</title>
<style>${style}</style>
<h1>Failed: ${escaped(title)}</h1>
<p><a href="#timeline">Timeline</a> · <a href="#end">Last event</a> · In this folder: ${links.join(', ')}</p>
${messages.map((message) => `<pre>${message.replaceAll(entryReference, linkToRow)}</pre>`).join('\n')}
<h2>Members at the end</h2>
<pre>${escaped(abridged(members))}</pre>
<h2>Not on this page</h2>
<ul>${omissions.map((omission) => `<li>${escaped(omission)}</li>`).join('')}</ul>
<h2 id="timeline">Timeline</h2>
<p>A proposal is a call by the test. An entry is a command in the log, at the time when it was first applied.</p>
<table>
<tr><th>Seconds</th><th>Member</th><th>Kind</th><th>Event</th></tr>
${rows.join('\n')}
</table>
<p id="end">The test ended here.</p>
</html>
`;
}

function abridged(text: string): string {
  const rest = text.length - maxErrorLength;
  return rest > 0 ? `${text.slice(0, maxErrorLength)}… (${rest} more characters)` : text;
}

/** Also removes the colours that Playwright's errors have for a terminal. */
function escaped(text: string): string {
  return stripVTControlCharacters(text).replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
