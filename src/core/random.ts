/** A seeded random number generator. It is injected into replicas and simulations to make runs reproducible. */
export interface Random {
  /** Returns an integer in [0, bound). `bound` must be an integer in [1, 2^32]. */
  below(bound: number): number;
}

/**
 * Creates a seeded random number generator (sfc32). Its state is initialized with MurmurHash3's finalizer over a Weyl
 * sequence, so that adjacent seeds give unrelated streams. Not cryptographically secure.
 * @param seed one to three 32-bit integers
 */
export function seededRandom(...seed: readonly number[]): Random {
  const [first = 0, second = 0, third = 0] = seed;
  let state = first | 0;
  const mix = (): number => {
    state = (state + 0x9e3779b9) | 0;
    let z = state;
    z = Math.imul(z ^ (z >>> 16), 0x85ebca6b);
    z = Math.imul(z ^ (z >>> 13), 0xc2b2ae35);
    return z ^ (z >>> 16);
  };
  let a = mix();
  let b = mix() ^ second;
  let c = mix() ^ third;
  let counter = 1;
  const next = (): number => {
    const result = (a + b + counter) | 0;
    counter = (counter + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + result) | 0;
    return result >>> 0;
  };
  for (let i = 0; i < 12; i++) next();
  return { below: (bound) => Math.floor((next() / 0x1_0000_0000) * bound) };
}
