import type { VNode } from 'preact';
import type { FieldValue } from '../../../src/gateway/api/records/model.ts';
import type { Payload } from '../../../src/gateway/api/records/payload-model.ts';
import { Badge } from '../../ui/badge.tsx';
import { ENCODING_LABELS, isJson } from './encodings.ts';
import type { Token } from './text/document.ts';
import { tokenizeJson } from './text/json-tokens.ts';
import { Tokens } from './text/tokens.tsx';

const MAX_PREVIEW_CHARS = 200;

interface PayloadPreviewProps {
  readonly payload: Payload | null;
  readonly highlight?: RegExp | null | undefined;
  readonly nullLabel?: string;
}

/** One line of a payload. Null and empty are badges, so that no text can be mistaken for them. */
export function PayloadPreview({ payload, highlight, nullLabel = 'null' }: PayloadPreviewProps): VNode {
  if (payload === null) return <Badge>{nullLabel}</Badge>;
  if (payload.sizeBytes === 0) return <Badge>empty</Badge>;
  const { encoding, data, error, warning } = payload;
  const text = data.slice(0, MAX_PREVIEW_CHARS);
  const isLabelled = encoding !== 'text' && encoding !== 'json';
  return (
    <span class="records-preview">
      {error !== null && (
        <Badge tone="warning" title={error}>
          Not decoded
        </Badge>
      )}
      {warning !== undefined && (
        <Badge tone="warning" title={warning}>
          Warning
        </Badge>
      )}
      {isLabelled && <Badge tone={isJson(payload) ? 'info' : 'neutral'}>{ENCODING_LABELS[encoding]}</Badge>}
      <Tokens
        tokens={isJson(payload) ? tokenizeJson(text).map(spaceAfterComma) : [{ kind: 'plain', text }]}
        highlight={highlight}
      />
      {(payload.isTruncated || text.length < data.length) && '…'}
    </span>
  );
}

/** The cell of a chosen field. */
export function FieldPreview({ field }: { readonly field: FieldValue | undefined }): VNode {
  if (field === undefined || field.type === 'missing') return <Badge>missing</Badge>;
  if (field.type === 'error')
    return (
      <Badge tone="warning" title={field.text}>
        error
      </Badge>
    );
  if (field.type === 'null') return <Badge>null</Badge>;
  if (field.text === '') return <Badge>empty</Badge>;
  const text = field.text.slice(0, MAX_PREVIEW_CHARS);
  return (
    <span class="records-preview" title={text}>
      <Tokens
        tokens={field.type === 'string' ? [{ kind: 'plain', text }] : tokenizeJson(text).map(spaceAfterComma)}
      />
      {(field.isTruncated || text.length < field.text.length) && '…'}
    </span>
  );
}

function spaceAfterComma(token: Token): Token {
  return token.text === ',' ? { ...token, text: ', ' } : token;
}
