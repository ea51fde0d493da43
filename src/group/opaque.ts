// Lets the compiler find the module that is augmented below. The published declarations do not need Vue.
import type {} from 'vue';

declare module '@vue/reactivity' {
  /** The types that `ref`, `reactive` and Pinia leave as they are. */
  interface RefUnwrapBailTypes {
    flotillaObject: Opaque;
  }
}

/**
 * The base class of the API's objects that reactive stores must not wrap in a proxy, through which private fields are
 * unreachable. Svelte, MobX and Immer leave all class instances alone.
 */
export abstract class Opaque {
  /** Without a member, every object would have this type. */
  declare protected readonly __v_skip: true;

  static {
    Object.defineProperties(this.prototype, {
      // Vue's `markRaw` sets this flag.
      __v_skip: { value: true },
      // Solid skips an object with a tag.
      [Symbol.toStringTag]: { value: 'FlotillaObject' },
      // Valtio skips an object that has this key. With the value `undefined`, the object is not iterable.
      [Symbol.iterator]: { value: undefined },
    });
  }
}
