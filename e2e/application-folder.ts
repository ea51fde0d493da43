/** Locates the applications that typing.spec.ts and recipes.spec.ts run. */

/**
 * Returns an application's folder, relative to the repository. The film poll is an example in Vue and Svelte, but only
 * a test project in React, whose example is the starter.
 */
export const folderOf = (name: string): string => (name === 'react' ? 'e2e/projects/react-poll' : `examples/${name}`);
