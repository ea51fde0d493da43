/** Sends the operator's requests to a hosting Worker, and turns its failures into advice. */
import { setTimeout as pause } from 'node:timers/promises';
import { invalid } from '../../arguments.ts';
import { bufferSource } from '../../identity/crypto.ts';
import { type GroupId, isGroupId } from '../../ids.ts';
import {
  backupPath,
  encodePlan,
  type GroupFiles,
  type GroupOutcome,
  packGroup,
  type PlanOutcome,
  type RestorePlan,
  type RollbackOutcome,
  rollbackPath,
  type RollbackRequest,
  type Site,
  siteFormat,
  unpackGroup,
} from '../../server/hosting/backup/site-transfer.ts';
import { messageOf } from '../../server/hosting/catalog/server-settings.ts';

/** The variable has the name of the Worker's secret. Unlike an argument, it is not visible to other users. */
export const tokenVariable = 'FLOTILLA_OPERATOR_TOKEN';

const loopback = /^(([\w-]+\.)*localhost|127(\.\d+){3}|\[::1\])$/;
/** Every request may be repeated. These pauses outlast a restart of the object, as after a deployment. */
const retryPausesMs = [500, 2000, 5000];
const timeoutMs = 300_000;
const maxReasonLength = 300;

/** A failure that concerns the whole Worker, so that the remaining groups need not be tried. */
export class WorkerFailure extends Error {}

interface Answer {
  readonly status: number;
  readonly body: Blob;
}

export class WorkerClient {
  readonly origin: string;
  readonly #token: string;

  /** @throws RaftError INVALID_ARGUMENT */
  constructor(site: string, token: string | undefined) {
    const url = URL.canParse(site) ? new URL(site) : null;
    if (url?.protocol !== 'https:' && !(url?.protocol === 'http:' && loopback.test(url.hostname))) {
      throw invalid('the first argument must be the address of the site, with https:// unless it is on this computer');
    }
    this.origin = url.origin;
    this.#token = token?.trim() ?? '';
    if (!/^[!-~]+$/.test(this.#token)) {
      throw invalid(`set the environment variable ${tokenVariable} to the Worker's secret of that name`);
    }
  }

  async site(): Promise<Site> {
    const { status, body } = await this.#send('GET', '');
    const site = status === 200 ? ((await jsonIn(body)) as Site | null) : null;
    if (site?.format !== siteFormat) throw new WorkerFailure(this.#noRoutes);
    // The ids become file names.
    const ids = [...site.groups.map(({ id }) => id), ...site.tombstones.map(([id]) => id)];
    if (!ids.every(isGroupId)) throw new WorkerFailure(`${this.origin} has listed an invalid group id`);
    return site;
  }

  /** Resolves to null if the Worker has no store of the group. */
  async download(group: GroupId): Promise<GroupFiles | null> {
    const { status, body } = await this.#send('GET', `/${group}`);
    return status === 204 ? null : unpackGroup(body);
  }

  async sendPlan(plan: RestorePlan): Promise<PlanOutcome> {
    const { body } = await this.#send('PUT', '', new Blob([bufferSource(encodePlan(plan))]));
    return JSON.parse(await body.text()) as PlanOutcome;
  }

  async upload(group: GroupId, files: GroupFiles): Promise<GroupOutcome> {
    const { body } = await this.#send('PUT', `/${group}`, packGroup(files));
    return JSON.parse(await body.text()) as GroupOutcome;
  }

  async rollBack(group: GroupId, request: RollbackRequest): Promise<RollbackOutcome> {
    const { body } = await this.#send('PUT', rollbackPath(group, request), request.store);
    const result = (await jsonIn(body)) as RollbackOutcome | null;
    if (result?.outcome === undefined) throw new WorkerFailure(`${this.origin} has sent an unreadable response`);
    return result;
  }

  get #noRoutes(): string {
    return (
      `${this.origin} has no backup routes. Deploy hostingWorker of this version of Flotilla there, and set its ` +
      `secret to at least 16 characters: npx wrangler secret put ${tokenVariable}`
    );
  }

  /** Rejects with a `WorkerFailure`, or with a plain `Error` if the Worker refuses only this request. */
  async #send(method: 'GET' | 'PUT', path: string, content?: Blob): Promise<Answer> {
    const answer = await this.#fetchWithRetries(method, path, content);
    const { status, body } = answer;
    if (status < 300) return answer;
    if (status < 400) throw new WorkerFailure(`${this.origin} redirects: pass the address of the Worker itself`);
    if (status === 401) throw new WorkerFailure(`${tokenVariable} is not the secret of the Worker at ${this.origin}`);
    if (status === 404) throw new WorkerFailure(this.#noRoutes);
    const refusal = (await jsonIn(body)) as { readonly message?: unknown } | null;
    const text = typeof refusal?.message === 'string' ? refusal.message : await body.text();
    const reason = text.trim().slice(0, maxReasonLength);
    if (status === 413 || status === 422) throw new Error(reason);
    throw new WorkerFailure(`${this.origin} answers with status ${status}: ${reason}`);
  }

  async #fetchWithRetries(method: 'GET' | 'PUT', path: string, content?: Blob): Promise<Answer> {
    const attempt = async (): Promise<Answer> => {
      const response = await fetch(this.origin + backupPath + path, {
        method,
        body: content ?? null,
        headers: { authorization: `Bearer ${this.#token}` },
        // A redirect must not send the keys elsewhere.
        redirect: 'manual',
        signal: AbortSignal.timeout(timeoutMs),
      });
      return { status: response.status, body: new Blob([await response.arrayBuffer()]) };
    };
    for (const pauseMs of retryPausesMs) {
      const answer = await attempt().catch(() => null);
      if (answer !== null && answer.status < 500) return answer;
      await pause(pauseMs);
    }
    return attempt().catch((error: unknown) => {
      const reason = messageOf(error instanceof Error ? (error.cause ?? error) : error);
      throw new WorkerFailure(`${this.origin} cannot be reached: ${reason}`);
    });
  }
}

const jsonIn = (body: Blob): Promise<unknown> => new Response(body).json().catch(() => null);
