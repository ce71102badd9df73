/** A schema's formatted text, its references, and its differences from another version. */
import type { VNode } from 'preact';
import { useCallback, useMemo } from 'preact/hooks';
import type { SchemaById, SchemaReference, SchemaType } from '../../../src/gateway/api/schemas/model.ts';
import { subjectLink } from '../../shell/links.ts';
import { formatCount } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import type { Layout, TextDocument, Token, TokenKind } from '../records/text/document.ts';
import { formatJson, layOutJson } from '../records/text/json-document.ts';
import { layOutText } from '../records/text/plain-document.ts';
import { TextViewer } from '../records/text/text-viewer.tsx';
import { VisibleText } from '../records/text/tokens.tsx';
import { collapseUnchanged, diffLines } from './line-diff.ts';
import './schemas.css';

type Schema = Pick<SchemaById, 'type' | 'schema' | 'references'>;

const CONTEXT_LINES = 6;
const MAX_DIFF_ROWS = 5_000;
const SIGNS = { same: ' ', added: '+', removed: '-' } as const;
const PROTOBUF_KEYWORDS =
  'syntax|package|import|option|message|enum|oneof|map|repeated|optional|required|reserved|extend|service|rpc';
const PROTOBUF_TOKEN = new RegExp(
  String.raw`(//.*)|("(?:[^"\\]|\\.)*")|\b(${PROTOBUF_KEYWORDS})\b|\b(\d+)\b|\w+|\s+|.`,
  'gsu',
);
const PROTOBUF_KINDS: readonly TokenKind[] = ['comment', 'string', 'keyword', 'number'];

export function formatSchema(type: SchemaType, schema: string): string {
  return type === 'PROTOBUF' ? schema.trimEnd() : (formatJson(schema) ?? schema);
}

function tokenizeProtobuf(row: string): Token[] {
  return Array.from(row.matchAll(PROTOBUF_TOKEN), ([text, ...groups]) => ({
    kind: PROTOBUF_KINDS[groups.findIndex(Boolean)] ?? 'plain',
    text,
  }));
}

export function SchemaText({ schema: { type, schema } }: { readonly schema: Schema }): VNode {
  const layOut = useCallback(
    function* (columns: number): Layout<TextDocument> {
      const json = type === 'PROTOBUF' ? null : yield* layOutJson(schema, columns);
      return json ?? (yield* layOutText(schema.trimEnd(), columns, tokenizeProtobuf));
    },
    [type, schema],
  );
  return <TextViewer label="Schema text" layOut={layOut} />;
}

export function References({ references }: { readonly references: readonly SchemaReference[] }): VNode {
  if (references.length === 0) return <span class="muted">None</span>;
  return (
    <ul class="schemas-links">
      {references.map(({ name, subject, version }) => (
        <li key={name}>
          <code>{name}</code> →{' '}
          <a href={subjectLink(subject, version)}>
            {subject} v{version}
          </a>
        </li>
      ))}
    </ul>
  );
}

/** Includes the references, because two versions may differ in nothing else. */
function comparableText({ type, schema, references }: Schema): string {
  const lines = references.map(({ name, subject, version }) => `Reference ${name}: ${subject} v${version}`);
  return [...lines, formatSchema(type, schema)].join('\n');
}

export function SchemaDiff({ before, after }: { readonly before: Schema; readonly after: Schema }): VNode {
  const rows = useMemo(
    () => collapseUnchanged(diffLines(comparableText(before), comparableText(after)), CONTEXT_LINES),
    [before, after],
  );
  if (rows.every(({ change }) => change === 'gap'))
    return <Notice>The two versions have the same text.</Notice>;
  return (
    <>
      <div class="schemas-diff" role="group" aria-label="Differences" tabIndex={0}>
        {rows.slice(0, MAX_DIFF_ROWS).map((row, index) =>
          row.change === 'gap' ? (
            <div key={index} class="gap">
              {formatCount(row.lineCount, 'unchanged line')}
            </div>
          ) : (
            <div key={index} class={row.change}>
              <span aria-hidden="true">{row.oldNumber}</span>
              <span aria-hidden="true">{row.newNumber}</span>
              <code>
                {SIGNS[row.change]} <VisibleText text={row.text} />
              </code>
            </div>
          ),
        )}
      </div>
      {rows.length > MAX_DIFF_ROWS && (
        <Notice tone="warning">{formatCount(rows.length - MAX_DIFF_ROWS, 'more line')} not shown.</Notice>
      )}
    </>
  );
}
