// Generates docs/reference/embedding-api.md from the declarations and docstrings of the exports of
// src/index.ts. Members tagged `@internal` are omitted. `--check` only verifies that the page is up to date.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ClassElement, type ParseResult, parseSync, type Span, type TSSignature } from 'oxc-parser';
import { writeGeneratedSection } from './generated-section.ts';
import { typeScriptBlock, wrap } from './reference/markdown.ts';
import { ROOT } from './tidy/source.ts';

interface Module {
  readonly text: string;
  readonly parsed: ParseResult;
}

type Member = ClassElement | TSSignature;

/** @param path relative to `src/` */
function readModule(path: string): Module {
  const text = readFileSync(join(ROOT, 'src', path), 'utf8');
  return { text, parsed: parseSync(path, text) };
}

/** @param isType whether only the type is exported, which hides a class's constructor and static members */
function describeExport(module: Module, name: string, isType: boolean): string[] {
  for (const statement of module.parsed.program.body) {
    const declaration = statement.type === 'ExportNamedDeclaration' ? statement.declaration : null;
    if (
      !declaration ||
      !('id' in declaration) ||
      !declaration.id ||
      sourceOf(module, declaration.id) !== name
    )
      continue;
    const intro = [`## ${name}`, wrap(docstringOf(module, statement))];
    if (declaration.type === 'TSTypeAliasDeclaration')
      return [...intro, typeScriptBlock(sourceOf(module, declaration))];
    if (declaration.type !== 'ClassDeclaration' && declaration.type !== 'TSInterfaceDeclaration') break;
    const header = sourceOf(module, { start: declaration.start, end: declaration.body.start });
    const base = / extends (.+)/.exec(header)?.[1];
    const members = declaration.body.body.filter((member) => isPublic(member, isType));
    return [...intro, base === undefined ? '' : `Extends \`${base}\`.`, memberTable(module, members)];
  }
  throw new Error(`Cannot document ${name}: expected an exported class, interface or type alias`);
}

function isPublic(member: Member, isType: boolean): boolean {
  if (member.type !== 'MethodDefinition' && member.type !== 'PropertyDefinition')
    return member.type !== 'StaticBlock';
  if (member.key.type === 'PrivateIdentifier' || member.accessibility === 'private') return false;
  return !isType || !(member.static || ('kind' in member && member.kind === 'constructor'));
}

function memberTable(module: Module, members: readonly Member[]): string {
  const byName = Map.groupBy(members, (member) => sourceOf(module, 'key' in member ? member.key : member));
  const rows = [...byName.values()].flatMap((group) => {
    const docstring = group
      .map((member) => docstringOf(module, member))
      .join(' ')
      .trim();
    if (docstring.includes('@internal')) return [];
    const overloads = group.filter((member) => member.type === 'MethodDefinition' && !member.value.body);
    const signatures = (overloads.length > 0 ? overloads : group).map((member) =>
      signatureOf(module, member),
    );
    const cells = [signatures.map((signature) => `\`${signature}\``).join('<br>'), docstring];
    return [`| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`];
  });
  return ['| Member | Description |', '| --- | --- |', ...rows].join('\n');
}

function signatureOf(module: Module, member: Member): string {
  let { end } = member;
  if (member.type === 'MethodDefinition') end = member.value.body?.start ?? end;
  if (member.type === 'PropertyDefinition') end = member.typeAnnotation?.end ?? end;
  return sourceOf(module, { start: member.start, end })
    .replaceAll(/\b(?:async|readonly|override) |;$/g, '')
    .replace(/^get (\w+)\(\)/, '$1');
}

/** Returns source text on one line. */
function sourceOf({ text }: Module, { start, end }: Span): string {
  return text
    .slice(start, end)
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/(?<=\() |, (?=\))|(?<=[:=]) \|/g, '')
    .trim();
}

/** Returns the docstring directly above a node as one paragraph, or an empty string. */
function docstringOf({ text, parsed }: Module, node: Span): string {
  const comment = parsed.comments.findLast(({ end }) => end <= node.start);
  if (!comment?.value.startsWith('*') || text.slice(comment.end, node.start).trim() !== '') return '';
  return comment.value
    .replaceAll(/^\s*\*/gm, '')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .split(/ (?=@\w+ )/)
    .map((part) =>
      part
        .replace(/^@throws (\w+)/, 'Throws `$1`')
        .replace(/^@param (\w+)/, '`$1`:')
        .replace(/^@returns/, 'Returns')
        .replace(/\.?$/, '.'),
    )
    .join(' ');
}

const paragraphs = readModule('index.ts')
  .parsed.module.staticExports.flatMap(({ entries }) => entries)
  .map(({ exportName, moduleRequest, isType }) => ({
    name: exportName.name ?? '*',
    path: moduleRequest?.value ?? 'index.ts',
    isType,
  }))
  .sort((a, b) => (a.name < b.name ? -1 : 1))
  .flatMap(({ name, path, isType }) => describeExport(readModule(path), name, isType))
  .filter((paragraph) => paragraph !== '');
writeGeneratedSection('docs/reference/embedding-api.md', `${paragraphs.join('\n\n')}\n`);
