/**
 * The configurations in docs/server/self-hosting.md work as printed, apart from addresses, ports and directories: the
 * server runs with the options of its systemd unit, behind each proxy.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { certificateOfOne } from '../test/signaling-server/certificates.ts';
import { expect, test } from './fixtures.ts';
import { serve, through } from './served.ts';

test.use({ launchOptions: { executablePath: ensureChromium(), args: ['--ignore-certificate-errors'] } });

/** Returns the text in docs/server/self-hosting.md that matches the first capture group of `expression`. */
function printed(expression: RegExp): string {
  const [, part] = expression.exec(readFileSync(at('docs/server/self-hosting.md'), 'utf8')) ?? [];
  if (part === undefined) throw new Error(`docs/server/self-hosting.md has nothing like ${expression}`);
  return part;
}

const serverOptions = printed(/flotilla serve \\\n\s*(.*?)\nDynamicUser/s).split(/[\s\\]+/);

interface Proxy {
  readonly name: string;
  readonly configuration: string;
  /** Returns the command-line arguments that start the proxy with this configuration file and working folder. */
  readonly run: (file: string, folder: string) => readonly string[];
}

const caddySite = printed(/```caddy\n(.*?)```/s).replace(
  '{',
  '{\nbind 127.0.0.1\ntls FOLDER/fullchain.pem FOLDER/privkey.pem',
);
const proxies: readonly Proxy[] = [
  {
    name: 'nginx',
    configuration: `daemon off; pid FOLDER/pid; events {}
http { access_log off; client_body_temp_path FOLDER; proxy_temp_path FOLDER; ${printed(/```nginx\n(.*?)```/s)} }`,
    run: (file, folder) => ['-p', folder, '-e', 'stderr', '-c', file],
  },
  {
    name: 'caddy',
    configuration: `{\nadmin off\nauto_https disable_redirects\nlog {\nlevel ERROR\n}\n}\nhttps://${caddySite}`,
    run: (file) => ['run', '--adapter', 'caddyfile', '--config', file],
  },
];

for (const { name, configuration, run } of proxies) {
  test(`browsers without WebRTC share a group through a server behind the documented ${name} proxy @long`, async ({
    cluster,
    lists,
    profile,
  }) => {
    test.skip(spawnSync(name, ['version']).error !== undefined, `${name} is not installed: apt-get install ${name}`);
    const port = await freePort();
    const inner = await freePort();
    const adapted = (text: string): string =>
      text
        .replaceAll('127.0.0.1:8080', `127.0.0.1:${inner}`)
        .replace('listen 443', `listen 127.0.0.1:${port}`)
        .replace('server_name sync.example.org', 'server_name 127.0.0.1')
        .replaceAll('/etc/letsencrypt/live/sync.example.org', profile)
        .replaceAll('sync.example.org', `127.0.0.1:${port}`)
        .replaceAll('https://example.org', new URL(lists().url).origin)
        .replaceAll('/var/lib/flotilla', join(profile, 'data'))
        .replaceAll('FOLDER', profile);
    writeFileSync(join(profile, 'fullchain.pem'), certificateOfOne.cert);
    writeFileSync(join(profile, 'privkey.pem'), certificateOfOne.key);
    const file = join(profile, 'proxy.conf');
    writeFileSync(file, adapted(configuration));

    const env = { ...process.env, XDG_DATA_HOME: profile, XDG_CONFIG_HOME: profile };
    const { server, address } = await serve(inner, ...serverOptions.map(adapted));
    const proxy = spawn(name, run(file, profile), { env, stdio: ['ignore', 'ignore', 'inherit'] });
    const exits = [server, proxy].map((running) => once(running, 'exit'));
    try {
      const enter = through(address, () => false);
      const group = await cluster({ members: 1, isolation: 'browser', ...lists(), enter });
      const [a] = group.members;
      await expect.poll(async () => (await a.status()).server).toEqual({ isHosted: true, problem: null });
      const b = await group.join();
      expect(await a.propose('one')).toBe(1);
      expect(await b.propose('two')).toBe(2);
    } finally {
      server.kill('SIGTERM');
      proxy.kill('SIGTERM');
      await Promise.all(exits);
    }
  });
}
