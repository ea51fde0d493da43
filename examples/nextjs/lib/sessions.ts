/** Sessions as signed JWTs in an HttpOnly cookie. Any process that has the secret can verify them. */
import { jwtVerify, SignJWT } from 'jose';

export interface User {
  readonly id: string;
  readonly name: string;
}

const lifetimeSeconds = 7 * 24 * 60 * 60;

export class Sessions {
  readonly #key: Uint8Array;
  readonly #origin: string;

  constructor(secret: string, origin: string) {
    this.#key = new TextEncoder().encode(secret);
    this.#origin = origin;
  }

  /** Returns the cookie that signs a user in. */
  async cookieFor({ id, name }: User) {
    const value = await new SignJWT({ name })
      .setProtectedHeader({ alg: 'HS256' })
      .setSubject(id)
      .setAudience(this.#origin)
      .setExpirationTime(`${lifetimeSeconds}s`)
      .sign(this.#key);
    const secure = this.#origin.startsWith('https:');
    return { name: 'session', value, httpOnly: true, sameSite: 'lax', secure, maxAge: lifetimeSeconds } as const;
  }

  /** Returns the user who sent a request, or null if its cookie is missing, forged or expired. */
  async userOf(headers: Pick<Headers, 'get'>): Promise<User | null> {
    const token = /(?:^|;\s*)session=([^;]+)/.exec(headers.get('cookie') ?? '')?.[1] ?? '';
    try {
      const options = { algorithms: ['HS256'], audience: this.#origin };
      const { payload } = await jwtVerify<{ sub: string; name: string }>(token, this.#key, options);
      return { id: payload.sub, name: payload.name };
    } catch {
      return null;
    }
  }
}
