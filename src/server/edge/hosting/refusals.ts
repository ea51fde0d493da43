/** The refusals of a hosting Worker, in the form that each kind of request can read. */
import type { Refusal } from '../../../../signaling-server/admission.ts';
import { retryAfter } from '../../../../signaling-server/protocol.ts';
import { refusalPhrases } from '../../../transport/refusal-phrases.ts';
import { refusedSocket } from '../signaling-socket.ts';
import { isUpgrade, upgradedFor } from '../workers-runtime.ts';

export const quotaExhausted: Refusal = {
  code: 'unavailable',
  message: `the Worker's ${refusalPhrases.siteQuota} is used up until 00:00 UTC; ${retryAfter(60_000)}`,
};

/** Cloudflare's errors have no code. One reads "Exceeded allowed rows written in Durable Objects free tier." */
export const isQuotaError = (error: unknown): boolean => /Exceeded allowed .* free tier/i.test(String(error));

export const refuse = (request: Request, status: number, refusal: Refusal): Response =>
  isUpgrade(request) ? upgradedFor(request, refusedSocket(refusal)) : Response.json(refusal, { status });
