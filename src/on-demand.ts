/** Code that a page downloads at its first use. Other platforms have it already, and use it without a delay. */
export type OnDemand<Code> = () => Code | Promise<Code>;

/** Calls `use` with the code: at once if it is there, and otherwise once it has loaded. Rejects if loading fails. */
export function whenLoaded<Code>(code: Code | Promise<Code>, use: (code: Code) => void): Promise<void> | undefined {
  if (code instanceof Promise) return code.then(use);
  use(code);
  return undefined;
}
