import type { Cause } from '../group/cause.ts';
import type { GroupId } from '../ids.ts';
import type { TokenSource } from '../transport/transport.ts';
import { setAwaitsSignIn } from './join-attempts.ts';

/** A join has these causes only after the server has accepted the page. */
const causesAfterSignIn: readonly Cause['kind'][] = ['no-members-online', 'peers-unreachable', 'loading'];

/**
 * Records whether a join waits for a sign-in. It does while the application's `token` function has not supplied a
 * token, and while the server refuses the page as unauthorized.
 */
export class SignInWatch {
  readonly #group: GroupId;
  #lacksToken = false;
  #isUnauthorized = false;

  constructor(group: GroupId) {
    this.#group = group;
  }

  /** Returns a function that behaves like `source`. */
  watchToken(source: TokenSource): TokenSource {
    return async () => {
      // Record this first: the function may leave for the sign-in page, and never return.
      this.#lacksToken = true;
      this.#record();
      const token = await source();
      this.#lacksToken = !token;
      this.#record();
      return token;
    };
  }

  onWaiting(cause: Cause): void {
    if (cause.kind === 'server-refused' && cause.reason === 'unauthorized') this.#isUnauthorized = true;
    else if (causesAfterSignIn.includes(cause.kind)) this.#isUnauthorized = false;
    else return;
    this.#record();
  }

  #record(): void {
    setAwaitsSignIn(this.#group, this.#lacksToken || this.#isUnauthorized);
  }
}
