import type { VNode } from 'preact';
import type { Payload } from '../../../src/gateway/api/records/payload-model.ts';
import { Badge } from '../../ui/badge.tsx';
import type { Token } from './text/document.ts';
import { tokenizeJson } from './text/json-tokens.ts';
import { Tokens } from './text/tokens.tsx';

const MAX_PREVIEW_CHARS = 200;

export const ENCODING_LABELS: Readonly<Record<Payload['encoding'], string>> = {
  text: 'Text',
  json: 'JSON',
  hex: 'Hex',
  base64: 'Base64',
  int32: 'Int32',
  int64: 'Int64',
  double: 'Double',
  uuid: 'UUID',
  avro: 'Avro',
  protobuf: 'Protobuf',
  'json-schema': 'JSON Schema',
};

export function isJson({ encoding }: Payload): boolean {
  return encoding !== 'text' && encoding !== 'hex' && encoding !== 'base64';
}

interface PayloadPreviewProps {
  readonly payload: Payload | null;
  readonly highlight?: RegExp | null | undefined;
  readonly nullLabel?: string;
}

/** One line of a payload. Null and empty are badges, so that no text can be mistaken for them. */
export function PayloadPreview({ payload, highlight, nullLabel = 'null' }: PayloadPreviewProps): VNode {
  if (payload === null) return <Badge>{nullLabel}</Badge>;
  if (payload.sizeBytes === 0) return <Badge>empty</Badge>;
  const { encoding, data, error } = payload;
  const text = data.slice(0, MAX_PREVIEW_CHARS);
  const isLabelled = encoding !== 'text' && encoding !== 'json';
  return (
    <span class="records-preview">
      {error !== null && (
        <Badge tone="warning" title={error}>
          Not decoded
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

function spaceAfterComma(token: Token): Token {
  return token.text === ',' ? { ...token, text: ', ' } : token;
}
