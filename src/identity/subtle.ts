/** The Web Crypto through which the library makes all its calls. */
export let subtle: typeof crypto.subtle = crypto.subtle;

/** Lets `flotilla/testing` pause virtual time during the library's calls, without replacing a global. */
export function setSubtle(replacement: typeof crypto.subtle): void {
  subtle = replacement;
}
