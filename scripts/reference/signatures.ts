/** Renders one declaration for the reference: its signature on one line, and its comment. */
import ts from 'typescript';
import { commentOf, type DocComment } from './doc-comment.ts';

/** Returns the outermost parts of a declaration that have comments: fields of object types, and members of unions. */
function commentedParts(node: ts.Node): ts.Node[] {
  const parts: ts.Node[] = [];
  ts.forEachChild(node, (child) => {
    const isPart = ts.isTypeLiteralNode(node) || ts.isUnionTypeNode(node);
    parts.push(...(isPart && commentOf(child) !== null ? [child] : commentedParts(child)));
  });
  return parts;
}

/**
 * Returns a declaration as inline code. The parts that `describe` lists below it are abbreviated.
 * @param isOptional whether the type that has this member makes it optional, as `Partial` does
 */
export function signatureOf(node: ts.Node, isOptional?: boolean): string {
  const { text } = node.getSourceFile();
  let code = '';
  let start = node.getStart();
  for (const part of commentedParts(node)) {
    code += `${text.slice(start, part.getStart())}…`;
    start = part.end;
  }
  code = (code + text.slice(start, node.end))
    .replaceAll(/\/\*\*[\s\S]*?\*\//g, '')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/…( (\| )?…)+/g, '…')
    .replaceAll(/\breadonly (?=\w+\??:)|import\(['"].*?['"]\)\.|[,;](?= })|;$/g, '')
    .replace(/^(export |declare |function )*/, '')
    .replace(/^get (\w+)\(\)/, '$1');
  if (isOptional !== undefined) code = code.replace(/^(\w+)\??:/, isOptional ? '$1?:' : '$1:');
  if (ts.isConstructorDeclaration(node)) code = code.replace('constructor', `new ${node.parent.name?.text}`);
  return code.includes('`') ? `\`\` ${code} \`\`` : `\`${code}\``;
}

export const listItem = ([first = '', ...others]: readonly string[]): string =>
  `- ${[first, ...others].join('\n\n').replaceAll(/\n(?=.)/g, '\n  ')}`;

function paragraphOf({ name, text }: DocComment['tags'][number]): string {
  if (name === 'param') return text.replace(/^(\S+)\s/, '`$1`: ');
  return name === 'example' ? text : `**${name.replace(/^./, (letter) => letter.toUpperCase())}** ${text}`;
}

/** Returns the paragraphs of a declaration's comment, and a list of its commented parts. */
export function describe(node: ts.Node, hasParts = true): string[] {
  const { text = '', tags = [] } = commentOf(node) ?? {};
  const parts = hasParts ? commentedParts(node).map((part) => listItem([signatureOf(part), ...describe(part)])) : [];
  return [text, ...tags.map(paragraphOf), ...parts].filter((paragraph) => paragraph !== '');
}
