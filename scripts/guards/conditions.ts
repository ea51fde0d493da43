/** Finds the conditions of a source file, and wraps each in a call through which `GuardRunner` can disable it. */
import ts from 'typescript';

export interface Condition {
  /** The position and the text, as shown in the report. */
  readonly id: string;
  readonly start: number;
  readonly end: number;
  /** The value that disables it: true for an operand of `&&`, and false otherwise. */
  readonly neutral: boolean;
}

const { AmpersandAmpersandToken: and, BarBarToken: or } = ts.SyntaxKind;

const isLogical = (node: ts.Node): node is ts.BinaryExpression =>
  ts.isBinaryExpression(node) && [and, or].includes(node.operatorToken.kind);

const isCompound = (node: ts.Node): boolean =>
  ts.isParenthesizedExpression(node) ? isCompound(node.expression) : isLogical(node);

/** Lists each operand of `&&` and `||`, and each other condition of an `if` or `?:`. */
export function conditionsOf(path: string, text: string): readonly Condition[] {
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  const conditions: Condition[] = [];

  function add(node: ts.Node, neutral: boolean): void {
    if (isCompound(node)) return;
    const start = node.getStart();
    const { line, character } = file.getLineAndCharacterOfPosition(start);
    const id = `${path}:${line + 1}:${character + 1} ${node.getText().replaceAll(/\s+/g, ' ')} → ${neutral}`;
    conditions.push({ id, start, end: node.end, neutral });
  }

  function visit(node: ts.Node): void {
    if (ts.isIfStatement(node)) add(node.expression, false);
    if (ts.isConditionalExpression(node)) add(node.condition, false);
    if (isLogical(node)) {
      for (const operand of [node.left, node.right]) add(operand, node.operatorToken.kind === and);
    }
    ts.forEachChild(node, visit);
  }

  visit(file);
  return conditions.sort((one, other) => one.start - other.start);
}

export function instrument(path: string, text: string): string {
  const insertions = conditionsOf(path, text).flatMap(({ id, start, end, neutral }) => [
    { at: start, code: `globalThis.probeGuard(${JSON.stringify(id)}, ${neutral}, ` },
    { at: end, code: ')' },
  ]);
  return insertions
    .sort((one, other) => one.at - other.at)
    .reduceRight((result, { at, code }) => result.slice(0, at) + code + result.slice(at), text);
}
