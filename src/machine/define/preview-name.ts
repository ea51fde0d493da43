/** The end of a machine's name in the build of a preview. It keeps groups and rooms apart from the live site's. */

export const previewSuffix = (fingerprint: string): string => ` (preview ${fingerprint})`;

/** Returns the empty string for any other machine. */
export const previewSuffixOf = (name: string): string => / \(preview [\da-f]{10}\)$/.exec(name)?.[0] ?? '';
