/** Locates the applications that typing.spec.ts and recipes.spec.ts run. */

/** Returns an application's folder, relative to the repository. A framework's name stands for its film poll. */
export const folderOf = (name: string): string =>
  ['react', 'svelte', 'vue'].includes(name) ? `e2e/projects/${name}-poll` : `examples/${name}`;
