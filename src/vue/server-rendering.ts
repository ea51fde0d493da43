/**
 * Recognizes server rendering. Vue skips effects only while a `setup` runs synchronously, but composables are also
 * called after an `await`, in `onServerPrefetch`, and by stores that a router guard or a plugin creates.
 */
import { getCurrentInstance, getCurrentScope, hasInjectionContext, inject, ssrContextKey, vShow } from 'vue';

declare const document: unknown;

/** Vue's server renderer adds this hook when it is imported. A process that renders nothing may open groups. */
const hasServerRenderer = (): boolean => typeof document === 'undefined' && vShow.getSSRProps !== undefined;

/**
 * Returns a function that tells whether the current call of a composable belongs to server rendering. The answer comes
 * later, because a module can call a composable before the renderer is imported.
 */
export function serverRenderingCheck(): () => boolean {
  const hasApp = hasInjectionContext();
  if (hasApp && inject<unknown>(ssrContextKey, null) !== null) return () => true;
  // If a component throws, Vue can keep it as the current instance during later requests. So only a component of an app
  // that is not rendered on the server proves a client.
  const instance = getCurrentInstance();
  if (instance !== null && !(ssrContextKey in instance.appContext.provides)) return () => false;
  // Unit tests run composables in a bare effect scope, often in a process that also tests server rendering.
  const { process } = globalThis as { readonly process?: { readonly env?: { readonly NODE_ENV?: string } } };
  const isTest = process?.env?.NODE_ENV === 'test';
  return isTest && !hasApp && getCurrentScope() !== undefined ? () => false : hasServerRenderer;
}
