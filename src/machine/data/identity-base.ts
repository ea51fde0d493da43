/**
 * A base class whose constructor returns its argument, which lets a subclass add private fields to any existing object.
 */
// oxlint-disable-next-line @typescript-eslint/no-extraneous-class -- in TypeScript a class can extend only a class
export class IdentityBase {
  constructor(value: object) {
    return value;
  }
}
