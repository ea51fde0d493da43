/**
 * Keeps commit hooks from changing a copy where its header does not. A hook runs before Git has the release, so
 * nothing could restore it. Only comments are edited, and every line keeps its number.
 */
import {
  applyEdits,
  child,
  children,
  descendants,
  type Edit,
  type Node,
  parseScript,
} from '../../../src/vite/releases/syntax.ts';

/** The `biome.json` of a release with JSON data, which cannot have a header, and whose keys Biome can sort. */
export const biomeConfig: object = {
  root: false,
  assist: { enabled: false },
  formatter: { enabled: false },
};

/** Returns whether a file is JSON with several keys. The rules can depend on their order. */
export const hasSortableKeys = (name: string, text: string): boolean => name.endsWith('.json') && /:.*:/s.test(text);

/** Prettier and Oxfmt rewrite HTML, CSS and GraphQL in templates, the text of JSX, and the quotes in an enum. */
function ignoreFragileStatements(text: string, program: Node): Edit[] {
  function isFragile(node: Node): boolean {
    // A comment in front of a template can name its language.
    if (node.type === 'TemplateLiteral') return text.slice(0, node.start).trimEnd().endsWith('*/');
    if (node.type === 'TSEnumMember') return child(node, 'id')?.type === 'StringLiteral';
    return /^(TaggedTemplateExpression|JSXElement|JSXFragment)$/.test(node.type);
  }
  return children(program, 'body')
    .filter((statement) => descendants(statement).some(isFragile))
    .map(({ start }) => ({ start, end: start, text: '/* prettier-ignore */ ' }));
}

/** An `eslint-enable` comment of the original would end the effect of the header. */
function keepLintersOff(text: string, program: Node): Edit[] {
  const literals = descendants(program).filter(({ type }) =>
    /^((String|RegExp)Literal|TemplateElement|JSXText)$/.test(type),
  );
  return [...text.matchAll(/(?<=\/[/*]\s*(es|ox)lint-)enable\b/g)]
    .filter(({ index }) => !literals.some(({ start, end }) => start <= index && index < end))
    .map(({ index }) => ({ start: index, end: index + 'enable'.length, text: 'stays-disabled' }));
}

export function protectFromHooks(text: string, path: string): string {
  const program = parseScript(text, path);
  return applyEdits(text, [...ignoreFragileStatements(text, program), ...keepLintersOff(text, program)]);
}
