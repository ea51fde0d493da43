/** The version of both packages, for `--version` and bug reports. It must match their `package.json` files. */
export const version = '1.0.0-rc.4';
