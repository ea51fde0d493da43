/** Authenticates the requests of the other processes of a server, and runs their calls. It never forwards one again. */
import type { Clock } from '../../clock.ts';
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { RaftError } from '../../errors.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import type { NamespaceRegistry } from '../namespaces/namespace-registry.ts';
import { type CallArgument, type CallKind, isCallKind, useOptionsOf } from '../namespaces/owner-calls.ts';
import { attemptCall, isOutage } from '../namespaces/attempt.ts';
import { type Answer, type Destination, encodeError, PeerCipher, type RequestHead } from './peer-messages.ts';

/** How long a challenge is handed out. It is accepted for twice as long. */
const challengeMs = 30_000;

/**
 * A challenge is handed out for `challengeMs`, is only accepted for another `challengeMs`, and is then forgotten with
 * the ids that have used it. `verify` therefore accepts each request at most once. The exception is `hello`, which
 * needs no challenge and only returns the current one.
 */
export class PeerServer {
  readonly #namespaces: NamespaceRegistry;
  readonly #clock: Clock;
  readonly #cipher: PeerCipher;
  /**
   * The valid challenges, the newest last, each with the ids of the requests that have used it. They prevent replays
   * with bounded memory, and without comparing the clocks of two machines.
   */
  readonly #challenges = new Map<string, { readonly issuedAt: number; readonly used: Set<string> }>();

  /** @param process the id of this process */
  constructor(namespaces: NamespaceRegistry, clock: Clock, process: string) {
    this.#namespaces = namespaces;
    this.#clock = clock;
    this.#cipher = new PeerCipher(namespaces.key, process);
  }

  /** Returns the head of a request, or null if it is forged, for another process, expired or replayed. */
  async verify(encrypted: string): Promise<RequestHead | null> {
    let head: RequestHead;
    try {
      head = (await this.#cipher.open('head', fromBase64Url(encrypted))) as RequestHead;
    } catch {
      return null;
    }
    const now = this.#clock.now();
    for (const [challenge, { issuedAt }] of this.#challenges) {
      if (now - issuedAt >= 2 * challengeMs) this.#challenges.delete(challenge);
    }
    if (head.kind === 'hello') return head;
    const used = this.#challenges.get(head.challenge)?.used;
    if (used === undefined || used.has(head.id)) return null;
    used.add(head.id);
    return head;
  }

  /** Runs a verified request, and returns the body of its response. Returns null if `body` does not belong to it. */
  async answer(head: RequestHead, body: Uint8Array): Promise<Uint8Array | null> {
    const encrypt = (answer: Answer): Promise<Uint8Array> => this.#cipher.encrypt(`answer ${head.id}`, answer);
    if (head.kind === 'hello') return encrypt({ kind: 'done', value: this.#currentChallenge() });
    if (head.kind === 'lease') return encrypt(await this.#lease(head.process));
    if (head.kind !== 'call') return null;
    let argument: unknown;
    try {
      argument = await this.#cipher.open(`body ${head.id}`, body);
    } catch {
      return null;
    }
    return encrypt(await this.#call(head, head.call, argument as CallArgument<CallKind>));
  }

  #currentChallenge(): string {
    const now = this.#clock.now();
    const [newest, known] = [...this.#challenges].at(-1) ?? [];
    if (newest !== undefined && known !== undefined && now - known.issuedAt < challengeMs) return newest;
    const challenge = toBase64Url(randomBytes(16));
    this.#challenges.set(challenge, { issuedAt: now, used: new Set() });
    return challenge;
  }

  async #lease(process: string): Promise<Answer> {
    try {
      return { kind: 'done', value: await this.#namespaces.store.cluster?.hasLease(process) };
    } catch (error) {
      return { kind: 'refused', why: messageOf(error) };
    }
  }

  async #call(
    { name, isOwnerUnreachable }: Destination,
    kind: CallKind,
    argument: CallArgument<CallKind>,
  ): Promise<Answer> {
    if (!isCallKind(kind)) {
      return encodeError(new RaftError('NOT_SUPPORTED', `the owner of the namespace "${name}" runs an older version`));
    }
    const options = { isOwnerUnreachable, ...useOptionsOf(kind, argument) };
    return this.#namespaces
      .use(name, (server): Promise<Answer> => attemptCall(server, kind, argument).catch(encodeError), options)
      .catch((error: unknown) => (isOutage(error) ? { kind: 'refused', why: messageOf(error) } : encodeError(error)));
  }
}
