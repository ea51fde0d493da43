/**
 * A Vue server on which a component has thrown. Vue then keeps that component as its current instance for the life of
 * the process, so these tests cannot share theirs with other files.
 */
import { createPinia, defineStore } from 'pinia';
import { expect, test, vi } from 'vitest';
import { createSSRApp, nextTick } from 'vue';
import { renderToString } from 'vue/server-renderer';
import { useOpenGroup } from '../../src/vue/index.ts';

function fail(): never {
  throw new Error('a bug in a component');
}

test.each(['render', 'setup'])("a router guard's store opens no group after an error in `%s`", async (option) => {
  await expect(renderToString(createSSRApp({ [option]: fail }))).rejects.toThrow('a bug in a component');
  const open = vi.fn(() => new Promise<never>(() => undefined));
  const useStore = defineStore('group', () => ({ opened: useOpenGroup(open) }));
  // After an error in `setup`, Vue skips all effects until it has rendered another request.
  for (let request = 0; request < 2; request++) {
    const pinia = createPinia();
    const app = createSSRApp({ render: () => null }).use(pinia);
    useStore(pinia);
    await renderToString(app);
    await nextTick();
  }
  expect(open).not.toHaveBeenCalled();
});
