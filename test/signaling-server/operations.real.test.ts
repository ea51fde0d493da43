/** Operational features: health checks, metrics, logs, TLS, graceful shutdown, and the CLI. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { pino } from 'pino';
import { afterAll, describe, expect, test } from 'vitest';
import type { SignalingServerOptions } from '../../signaling-server/index.ts';
import { logEvents } from '../../signaling-server/operations/log.ts';
import { Metrics } from '../../signaling-server/operations/metrics.ts';
import { limits } from '../../signaling-server/options.ts';
import { certificateOfOne, certificateOfTwo } from './certificates.ts';
import { Client, openClients, startServer } from './client.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { Command } from './command.ts';

async function get(url: string): Promise<{ status: number; text: string }> {
  const response = await fetch(url);
  return { status: response.status, text: await response.text() };
}

const httpOf = (url: string, path: string): string => `${url.replace(/^ws/, 'http')}${path}`;

/** Starts a server with metrics, and returns it with the URL of the metrics endpoint. */
async function startMeasured(options: Partial<SignalingServerOptions> = {}) {
  const metrics = new Metrics();
  const server = await startServer({ ...options, report: metrics.report });
  return { server, url: await metrics.listen(server, 0, '127.0.0.1') };
}

describe('health and metrics', () => {
  test('a healthy server responds to /healthz with 200', async () => {
    const { url } = await startServer();
    expect(await get(httpOf(url, '/healthz'))).toEqual({ status: 200, text: '{"status":"ok"}\n' });
    expect((await get(httpOf(url, '/'))).status).toBe(426);
  });

  test('the metrics count connections, topics, messages, bytes and refusals', async () => {
    const { server, url } = await startMeasured({ maxConnections: 2 });
    const [a, b] = (await openClients(server, 2)) as [Client, Client];
    await a.join('t');
    await b.join('t');
    a.send({ type: 'relay', topic: 't', to: b.name, data: 'hello' });
    await b.next('relay');
    a.sendRaw('nonsense');
    await a.until('error');
    await new Client(server.url).closed;
    const { status, text } = await get(url);
    expect(status).toBe(200);
    const lines = text.split('\n');
    expect(lines).toContain('flotilla_signaling_connections 2');
    expect(lines).toContain('flotilla_signaling_connections_opened_total 2');
    expect(lines).toContain('flotilla_signaling_topics 1');
    expect(lines).toContain('flotilla_signaling_messages_total{type="join"} 2');
    expect(lines).toContain('flotilla_signaling_relayed_bytes_total 5');
    expect(lines).toContain('flotilla_signaling_refusals_total{code="malformed"} 1');
    expect(lines).toContain('flotilla_signaling_refusals_total{code="server-full"} 1');
    expect(lines).toContain('flotilla_signaling_healthy 1');
  });
});

describe('the log', () => {
  test('records connections and refusals, but no message contents or topic names', async () => {
    const lines: string[] = [];
    const logger = pino({ level: 'trace' }, { write: (line) => lines.push(line) });
    const server = await startServer({ report: logEvents(logger) });
    const [a, b] = (await openClients(server, 2)) as [Client, Client];
    await a.joinWith('a topic of ours', 'ask');
    await b.join('a topic of ours');
    a.send({ type: 'relay', topic: 'a topic of ours', to: b.name, data: 'a secret of ours' });
    await b.next('relay');
    a.sendRaw('a secret of ours, and nonsense');
    await a.until('error');
    a.socket.close();
    await b.until('peer-left');
    await server.close();
    const written = lines.join('');
    expect(written).not.toContain('of ours');
    const entries = lines.map(
      (line) => JSON.parse(line) as { msg: string; peer?: string; topic?: string; code?: string },
    );
    expect(entries.filter(({ msg }) => msg === 'opened').map(({ peer }) => peer)).toEqual([a.name, b.name]);
    const topics = entries.filter(({ msg }) => msg === 'join').map(({ topic }) => topic);
    expect(topics).toEqual([topics[0], topics[0]]);
    expect(topics[0]).toMatch(/^[\w-]{12}$/);
    expect(entries).toContainEqual(expect.objectContaining({ msg: 'refused', peer: a.name, code: 'malformed' }));
    expect(entries).toContainEqual(expect.objectContaining({ msg: 'closed', peer: a.name, reason: 'client' }));
  });

  test('rate-limits lines that clients can trigger, and counts the suppressed lines', async () => {
    const clock = new VirtualClock();
    const lines: { msg: string; suppressed?: number }[] = [];
    const logger = pino({}, { write: (line) => lines.push(JSON.parse(line) as { msg: string; suppressed?: number }) });
    const server = await startServer({ clock, report: logEvents(logger, clock), maxFaults: 1000 });
    const [a] = (await openClients(server, 1)) as [Client];
    for (let i = 0; i < 100; i++) a.sendRaw('nonsense');
    for (let i = 0; i < 100; i++) await a.next('error');
    expect(lines.filter(({ msg }) => msg === 'refused')).toHaveLength(20);
    clock.pass(1000);
    a.sendRaw('nonsense');
    await a.next('error');
    expect(lines.filter(({ msg }) => msg === 'refused').at(-1)).toMatchObject({ suppressed: 80 });
  });
});

describe('TLS', () => {
  const peerOf = async (url: string): Promise<string> => {
    const { hostname, port } = new URL(url);
    const socket = connectTls({ host: hostname, port: Number(port), rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return String(CN);
  };

  test('clients connect over wss, and stay connected when the certificate is renewed', async () => {
    const http = createServer(certificateOfOne);
    const server = await startServer({ http });
    expect(server.url).toMatch(/^wss:/);
    const client = await Client.open(server.url, { rejectUnauthorized: false });
    expect(await client.join('t')).toEqual([]);
    expect(await peerOf(server.url)).toBe('one.flotilla.test');
    http.setSecureContext(certificateOfTwo);
    expect(await peerOf(server.url)).toBe('two.flotilla.test');
    expect(await client.join('u')).toEqual([]);
  });

  test('the handshake timeout also closes idle TLS sockets', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, http: createServer(certificateOfOne), handshakeMs: 5000 });
    const stays = await Client.open(server.url, { rejectUnauthorized: false });
    await stays.join('t');
    const { hostname, port } = new URL(server.url);
    const socket = connectTls({ host: hostname, port: Number(port), rejectUnauthorized: false });
    const closed = once(socket.resume(), 'close');
    await once(socket, 'secureConnect');
    clock.pass(5250);
    await closed;
    expect(await stays.join('u')).toEqual([]);
  });
});

test('a closing server refuses new clients, and closes existing connections in batches', async () => {
  const clock = new VirtualClock();
  const server = await startServer({ clock, maxConnectionsPerAddress: 1000 });
  const clients = await openClients(server, 251);
  const closed = server.close();
  expect(await clients[249]?.closed).toMatchObject({ code: 1001, reason: 'draining: the server is closing' });
  expect(await get(httpOf(server.url, '/healthz'))).toEqual({ status: 503, text: '{"status":"draining"}\n' });
  const late = new Client(server.url);
  expect(await late.next('error')).toMatchObject({ code: 'draining' });
  expect(await late.closed).toMatchObject({ code: 1001 });
  // The last client is in the second batch, and is still served.
  expect(await clients[250]?.join('t')).toEqual([]);
  clock.pass(250);
  expect(await clients[250]?.closed).toMatchObject({ code: 1001 });
  await closed;
  expect(server.status.connections).toBe(0);
});

describe('the CLI', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-signaling-'));
  const file = (name: string, text: string | Buffer): string => {
    const path = join(directory, name);
    writeFileSync(path, text);
    return path;
  };
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  test('prints its URL, serves clients and metrics, and exits with 0 on SIGTERM', { timeout: 30_000 }, async () => {
    const command = new Command(['--port', '0', '--metrics-port', '0', '--log-level', 'info']);
    const url = await command.url;
    const client = await Client.open(url);
    expect(await client.join('t')).toEqual([]);
    const metrics = await command.until(/(?<=metrics are at )\S+/);
    expect((await get(metrics)).text).toContain('process_resident_memory_bytes');
    const end = command.ended;
    command.kill('SIGTERM');
    expect(await client.closed).toMatchObject({ code: 1001 });
    expect(await end).toBe(0);
    expect(command.output).toContain('"msg":"closed"');
  });

  test.each([
    [[], undefined],
    [['--ice-servers', 'stun:127.0.0.1:9'], [{ urls: 'stun:127.0.0.1:9' }]],
  ])('with %j, announces %j, and says so if that is nothing', { timeout: 30_000 }, async (flags, iceServers) => {
    const command = new Command(['--port', '0', '--metrics-port', '0', ...flags]);
    await command.until(/metrics are at/);
    expect(command.output.includes('--ice-servers')).toBe(iceServers === undefined);
    const client = new Client(await command.until(/ws:\S+/));
    expect((await client.next('welcome')).iceServers).toEqual(iceServers);
    const end = command.ended;
    command.kill('SIGTERM');
    expect(await end).toBe(0);
  });

  // Only Linux routes all of 127.0.0.0/8 to the loopback interface.
  test.runIf(process.platform === 'linux').each([
    [[], '127.0.0.1'],
    [['--metrics-host', '127.0.0.3'], '127.0.0.3'],
  ])('with %j, serves metrics on %s', { timeout: 30_000 }, async (flags, address) => {
    const command = new Command(['--host', '127.0.0.2', '--port', '0', '--metrics-port', '0', ...flags]);
    const metrics = await command.until(/(?<=metrics are at )\S+/);
    expect(new URL(metrics).hostname).toBe(address);
    expect((await get(metrics)).text).toContain('flotilla_signaling_connections');
    const end = command.ended;
    command.kill('SIGTERM');
    expect(await end).toBe(0);
  });

  test(
    'applies certificate, token, origin and limit options, reloads on SIGHUP, and exits on SIGINT',
    { timeout: 30_000 },
    async () => {
      const command = new Command(
        [
          '--port',
          '0',
          '--tls-cert',
          file('cert', certificateOfOne.cert),
          '--tls-key',
          file('key', certificateOfOne.key),
        ],
        {
          FLOTILLA_SIGNALING_TOKEN_FILE: file('tokens', 'sesame\n\nother\n'),
          FLOTILLA_SIGNALING_ALLOWED_ORIGINS: 'https://example.org, https://example.com',
          FLOTILLA_SIGNALING_MAX_TOPICS_PER_PEER: '1',
        },
      );
      const url = await command.url;
      expect(url).toMatch(/^wss:/);
      const options = { rejectUnauthorized: false };
      const refused = new Client(`${url}/?access_token=sesame`, { ...options, origin: 'https://example.net' });
      expect(await refused.next('error')).toMatchObject({ code: 'origin-refused' });
      expect(await new Client(url, options).next('error')).toMatchObject({ code: 'unauthorized' });
      const client = await Client.open(`${url}/?access_token=other`, { ...options, origin: 'https://example.com' });
      await client.join('t');
      client.send({ type: 'join', topic: 'u' });
      expect(await client.next('error')).toMatchObject({ code: 'too-many-topics' });
      file('cert', certificateOfTwo.cert);
      file('key', certificateOfTwo.key);
      command.kill('SIGHUP');
      await command.until(/Reloaded the TLS certificate/);
      const end = command.ended;
      command.kill('SIGINT');
      expect(await client.closed).toMatchObject({ code: 1001 });
      expect(await end).toBe(0);
    },
  );

  test.each<[string, string[], string]>([
    ['an invalid port', ['--port', 'http'], "'--port <n>' argument 'http' is invalid"],
    ['a limit out of its range', ['--max-connections', '0'], 'maxConnections must be a whole number from 1'],
    ['an unknown option', ['--prot', '1'], "unknown option '--prot'"],
    ['a certificate without a key', ['--tls-cert', 'x'], 'must be used together'],
    ['a missing token file', ['--token-file', '/nowhere'], '--token-file cannot be read'],
    ['a file without a token', ['--token-file', '/dev/null'], '--token-file has no token'],
    ['an invalid origin', ['--allowed-origins', 'example.org'], 'such as https://example.org'],
    ['an invalid Redis URL', ['--redis', 'localhost'], '--redis must be a URL'],
  ])('exits with status 2 and an explanation for %s', { timeout: 30_000 }, async (_, args, sentence) => {
    const command = new Command(args);
    expect(await command.ended).toBe(2);
    expect(command.output).toContain(`flotilla-signaling: `);
    expect(command.output).toContain(sentence);
  });

  test(
    'exits with status 1 when Redis is unreachable, without printing the password',
    { timeout: 30_000 },
    async () => {
      const command = new Command(['--port', '0', '--redis', 'redis://:password@127.0.0.1:1']);
      expect(await command.ended).toBe(1);
      expect(command.output).toContain('cannot use Redis at 127.0.0.1:1');
      expect(command.output).not.toContain(':password');
    },
  );

  test('names the package that an option needs, if it is not installed', { timeout: 30_000 }, async () => {
    const hooks = `export function resolve(name, context, next) {
      if (name === 'prom-client') throw Object.assign(new Error(name), { code: 'ERR_MODULE_NOT_FOUND' });
      return next(name, context);
    }`;
    const url = `data:text/javascript,${encodeURIComponent(hooks)}`;
    const preload = file('preload.mjs', `import { register } from 'node:module'; register(${JSON.stringify(url)});`);
    const command = new Command(['--port', '0', '--metrics-port', '0'], { NODE_OPTIONS: `--import ${preload}` });
    expect(await command.ended).toBe(1);
    expect(command.output).toContain('--metrics-port needs a package that is not installed: npm install prom-client');
  });

  test('lists every limit with its default in --help', { timeout: 30_000 }, async () => {
    const command = new Command(['--help']);
    expect(await command.ended).toBe(0);
    const text = command.output.replaceAll(/\s+/g, ' ');
    for (const limit of Object.values(limits)) expect(text).toContain(`${limit.text} (default: ${limit.default}`);
  });
});
