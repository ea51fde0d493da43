/**
 * Interprets a server's refusal to host a group. The server's message is for its operator, and can name flags and
 * procedures, so end users get a sentence of ours. Released servers use one code for several refusals, which only their
 * messages tell apart.
 */
import { describeDailyLimit, isDailyLimit, isRefusal, refusals } from '../../group/cause-sentences.ts';
import type { HostingStatus } from '../../group/status.ts';
import { refusalPhrases } from '../../transport/refusal-phrases.ts';

const maxMessageLength = 300;

interface Refusal {
  readonly code: string;
  readonly message: string;
  readonly userMessage: unknown;
}

interface Explanation extends Pick<HostingStatus, 'loss' | 'isReplaced'> {
  readonly forUsers: string;
}

const lost: Explanation = { forUsers: "it has lost its data, which the site's owner may restore", loss: 'lost' };
const replaced: Explanation = { ...lost, isReplaced: true };
const notRestored = "it has lost its data, and the site's owner has not restored the backup yet";

const sentence = (reason: string): string => `the server is not saving this group: ${reason}`;

/** @param explanation needed unless `reason` suits end users */
export function notHosted(reason: string, explanation?: Explanation): HostingStatus {
  const status = { isHosted: false, problem: sentence(reason) };
  if (explanation === undefined) return status;
  const { forUsers, ...facts } = explanation;
  return { ...status, ...facts, userProblem: sentence(forUsers) };
}

export const replacedServer: HostingStatus = notHosted(
  'it has lost its data or was replaced, and the group needs a recovery',
  replaced,
);

function explain({ code, message, userMessage }: Refusal): Explanation | undefined {
  switch (code) {
    case 'deleted':
      return { forUsers: "the site's owner has deleted the group", loss: 'deleted' };
    case 'one-group':
      if (message.includes(refusalPhrases.expired))
        return { forUsers: 'it has expired, and was replaced', loss: 'deleted' };
      return { forUsers: 'you need an invite link' };
    case 'no-group':
      return lost;
    case 'recovering':
      if (message.includes(refusalPhrases.replaced)) return replaced;
      if (message.includes(refusalPhrases.notRestored)) return { ...lost, forUsers: notRestored };
      if (!message.includes(refusalPhrases.recovering)) return lost;
      return { forUsers: 'it has lost its data, and is recovering the group from the newest copy' };
    case 'invalid':
      // Only a server with another key cannot open the request.
      if (message.includes(refusalPhrases.otherKey)) return replaced;
      return { forUsers: 'it does not accept this group' };
    case 'too-many-groups':
      return { forUsers: 'it has no room for more groups' };
    case 'full':
      if (typeof userMessage === 'string') return { forUsers: userMessage.slice(0, maxMessageLength) };
      return { forUsers: 'it cannot store the group at the moment' };
    case 'read-only':
      return { forUsers: 'a user with write access has to open it' };
    case 'origin':
      return { forUsers: refusals['origin-refused'] };
    case 'token':
      return { forUsers: refusals.unauthorized };
    default:
      if (!isRefusal(code)) return undefined;
      return { forUsers: isDailyLimit(message) ? describeDailyLimit(code) : refusals[code] };
  }
}

/** Returns the status after an error response to a registration. */
export async function refusedBy(response: Response): Promise<HostingStatus> {
  const { status } = response;
  const body: unknown = await response.json().catch(() => null);
  const { code, message, userMessage } = Object(body) as Partial<Record<string, unknown>>;
  const general =
    status === 404
      ? 'it does not host groups at the moment (HTTP status 404)'
      : `it responded with HTTP status ${status}`;
  if (typeof message !== 'string') return notHosted(general);
  const explanation = typeof code === 'string' ? explain({ code, message, userMessage }) : undefined;
  return notHosted(message.slice(0, maxMessageLength), explanation ?? { forUsers: general });
}
