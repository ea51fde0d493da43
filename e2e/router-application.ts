/** Builds an application with React Router, a sign-in and monitoring around the code that the guides print. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type OutputFile } from 'esbuild';
import { at } from '../scripts/shared/pages.ts';
import { blockOf } from './example.ts';

/** Only navigation timing is scrubbed, so that the reports also show whether the address itself is clean. */
const monitoring = (collector: string): string => `
  ${blockOf('docs/guides/security.md', 'ts')}
  const report = (send, data) => send('${collector}', { method: 'POST', mode: 'no-cors', body: JSON.stringify(data) });
  report(fetch, { view: location.href });
  report(scrubbedFetch, performance.getEntriesByType('navigation'));
  addEventListener('error', ({ message }) => report(fetch, { message, url: location.href, state: history.state }));`;

const main = (provider: string): string => `
  import './capture.js';
  import './monitoring.ts';
  import { useGroup, useReplicated } from 'flotilla/react';
  import { StrictMode } from 'react';
  import { createRoot } from 'react-dom/client';
  import { createBrowserRouter, Link, Outlet, redirect, RouterProvider } from 'react-router';
  import { Board, NewBoard } from './boards.tsx';

  function Session() {
    const query = new URLSearchParams({ state: location.href });
    return localStorage.session ? <Outlet /> : <a href={'${provider}?' + query}>Sign in</a>;
  }
  function signedIn({ request }) {
    const query = new URL(request.url).searchParams;
    localStorage.session = query.get('code');
    return redirect(query.get('state'));
  }
  function Items() {
    const group = useGroup();
    return <>
      <output>{useReplicated((items) => items.length)}</output>
      <button onClick={() => group.propose('note')}>Add</button>
      <button onClick={() => { throw new Error('an unrelated bug'); }}>Fail</button>
      <Link to="settings">Settings</Link>
    </>;
  }
  const views = [{ index: true, Component: Items }, { path: 'settings', Component: Items }];
  const pages = [{ index: true, Component: NewBoard }, { path: 'boards/:id', Component: Board, children: views }];
  const router = createBrowserRouter([{ path: 'callback', loader: signedIn }, { Component: Session, children: pages }]);
  createRoot(document.querySelector('main')).render(<StrictMode><RouterProvider router={router} /></StrictMode>);`;

/**
 * Installs React Router into an empty folder, and returns the application's scripts.
 * @param services the origin of the identity provider and the error collector
 */
export async function buildApplication(folder: string, services: string, signaling: string): Promise<OutputFile[]> {
  const files = {
    'package.json': JSON.stringify({ dependencies: { 'react-router': '^7' } }),
    'capture.js': blockOf('docs/guides/routing.md', 'js'),
    'boards.tsx': blockOf('docs/guides/routing.md', 'tsx'),
    'options.js': `import { list } from ${JSON.stringify(at('e2e/machine.ts'))};
      export const options = { machine: list, outbox: true, iceServers: [], webrtc: 'bare', signaling: '${signaling}' };`,
    'monitoring.ts': monitoring(`${services}/reports`),
    'main.jsx': main(`${services}/authorize`),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  // React comes from this repository, so that the bundle has one copy.
  execFileSync('npm', ['install', '--prefer-offline', '--no-audit', '--legacy-peer-deps'], { cwd: folder });
  const { outputFiles } = await build({
    entryPoints: [join(folder, 'main.jsx')],
    alias: { flotilla: at('src/index.ts'), 'flotilla/react': at('src/react/index.ts') },
    nodePaths: [at('node_modules')],
    bundle: true,
    splitting: true,
    outdir: 'bundle',
    write: false,
    format: 'esm',
    jsx: 'automatic',
    external: ['simple-peer'],
    define: { 'process.env.NODE_ENV': '"development"' },
  });
  return outputFiles;
}
