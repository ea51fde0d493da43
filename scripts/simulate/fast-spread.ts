/**
 * A build plugin for the workers of both simulations. In Node 20, an object literal that starts with a spread is cloned
 * from its source, and adding further properties to the clone creates new hidden classes each time. That slows down
 * the literal and all code that reads it. A leading `...undefined` adds no property, and avoids the cloning.
 */
import { parseSync, type Plugin, Visitor } from 'vite';

/** Returns equivalent JavaScript with the same line numbers. */
export function withFastSpread(code: string): string {
  const starts: number[] = [];
  new Visitor({
    ObjectExpression({ properties: [first] }) {
      if (first?.type === 'SpreadElement') starts.push(first.start);
    },
  }).visit(parseSync('bundle.js', code).program);
  starts.sort((one, other) => one - other);
  return [0, ...starts].map((start, i) => code.slice(start, starts[i])).join('...void 0, ');
}

export const fastSpread: Plugin = {
  name: 'fast-spread',
  // Runs last, because the bundler would remove the empty spread again.
  generateBundle(_options, files) {
    for (const file of Object.values(files)) if (file.type === 'chunk') file.code = withFastSpread(file.code);
  },
};
