/**
 * Stands in for Cloudflare in the tutorial's test: workerd runs the bundle that `wrangler deploy` would upload, and a
 * mock of the TURN service's API issues credentials for coturn.
 */
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect } from './fixtures.ts';
import type { TutorialSteps } from './tutorial-steps.ts';

interface Counts {
  readonly instances: number;
  readonly messages: number;
}

const coturnSecret = 'shared-with-the-api';
const apiPath = '/rtc.live.cloudflare.com/v1/turn/keys/key-id/credentials/generate-ice-servers';

/** Wraps the uploaded Worker: sends all its requests to the mock, and counts events without waking the object. */
const wrapper = (apiPort: number): string => `
import worker, { SignalingObject as Uploaded } from './uploaded/worker.js';

const realFetch = globalThis.fetch.bind(globalThis);
globalThis.fetch = (url, init) => realFetch('http://127.0.0.1:${apiPort}/' + url.replace('https://', ''), init);

const counts = { instances: 0, messages: 0 };
export class SignalingObject extends Uploaded {
  instance = ++counts.instances;
  webSocketMessage(socket, message) {
    counts.messages++;
    super.webSocketMessage(socket, message);
  }
}
export default {
  fetch: (request, env) => (request.url.endsWith('/counts') ? Response.json(counts) : worker.fetch(request, env)),
};
`;

export class LocalCloudflare {
  readonly site: string;
  credentialsIssued = 0;
  readonly #steps: TutorialSteps;
  readonly #api = createServer((request, response) => void this.#issue(request, response));

  constructor(steps: TutorialSteps) {
    this.#steps = steps;
    this.site = `https://pages.test:${steps.ports.site}`;
  }

  async start(): Promise<void> {
    const { folder, ports } = this.#steps;
    const settings = [
      `listening-port=${ports.turn}`,
      'realm=test',
      'no-cli',
      'use-auth-secret',
      `static-auth-secret=${coturnSecret}`,
    ];
    writeFileSync(join(folder, 'turn.conf'), `${settings.join('\n')}\n`);
    await this.#steps.startTurn(join(folder, 'turn.conf'));
    await once(this.#api.listen(0, '127.0.0.1'), 'listening');
    writeFileSync(join(folder, 'wrapper.mjs'), wrapper((this.#api.address() as AddressInfo).port));
    writeFileSync(join(folder, '.dev.vars'), 'TURN_KEY_ID=key-id\nTURN_KEY_API_TOKEN=api-token\n');
    await this.#steps.start(`npx wrangler dev wrapper.mjs --local-protocol https --port ${ports.site}`, ports.site);
  }

  async counts(): Promise<Counts> {
    const request = get(`https://127.0.0.1:${this.#steps.ports.site}/counts`, {
      rejectUnauthorized: false,
      agent: false,
    });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return (await json(response)) as Counts;
  }

  /** Resolves when the object has lost its memory, and an idle page's probe has created the next instance. */
  async hibernation(): Promise<void> {
    const { instances } = await this.counts();
    await expect.poll(async () => (await this.counts()).instances, { timeout: 90_000 }).toBeGreaterThan(instances);
  }

  close(): void {
    this.#api.close();
  }

  async #issue(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method !== 'POST' || request.url !== apiPath || request.headers.authorization !== 'Bearer api-token') {
      response.writeHead(401).end();
      return;
    }
    const { ttl } = (await json(request)) as { readonly ttl: number };
    const username = `${Math.floor(Date.now() / 1000) + ttl}:${++this.credentialsIssued}`;
    const credential = createHmac('sha1', coturnSecret).update(username).digest('base64');
    const host = `127.0.0.1:${this.#steps.ports.turn}`;
    const iceServers = [{ urls: [`stun:${host}`] }, { urls: [`turn:${host}?transport=udp`], username, credential }];
    response.writeHead(201).end(JSON.stringify({ iceServers }));
  }
}
