/** A complete key, value or header value as JSON, text or hex. */
import type { VNode } from 'preact';
import { useCallback, useMemo, useState } from 'preact/hooks';
import type { Payload } from '../../../src/gateway/api/records/payload-model.ts';
import { schemaLink } from '../../shell/links.ts';
import { useQueryChoice } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { CopyButton, IconButton } from '../../ui/button.tsx';
import { apiFetch, apiUrl } from '../../ui/data/api.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Form, Segmented, TextField } from '../../ui/form.tsx';
import { formatBytes } from '../../ui/format.ts';
import { Icon } from '../../ui/icon.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';
import { ENCODING_LABELS, isDecoded, isJson } from './encodings.ts';
import type { Layout, TextDocument } from './text/document.ts';
import { layOutHex, toHex } from './text/hex-document.ts';
import { findNext, literalPattern } from './text/highlight.ts';
import { layOutJson } from './text/json-document.ts';
import { layOutText } from './text/plain-document.ts';
import { TextViewer } from './text/text-viewer.tsx';
import { highlightOf, useRecordView } from './view-state.ts';

/** The browser's own search only sees the rendered rows, so larger payloads get a find field. */
const MIN_FIND_CHARS = 1_000;
/** Larger payloads can be downloaded instead of copied as hex. */
const MAX_HEX_COPY_BYTES = 256 * 1024;

type Mode = 'decoded' | 'text' | 'hex';

interface PayloadViewProps {
  readonly title: string;
  /** The query parameter that holds the selected view. */
  readonly param: string;
  readonly payload: Payload;
  /** The API path of the bytes. Without it, they are recovered from `payload`. */
  readonly rawPath?: string;
}

export function PayloadView({ title, param, payload, rawPath }: PayloadViewProps): VNode {
  const { encoding, schemaId } = payload;
  const isText = encoding === 'text' || encoding === 'json';
  const modes: [Mode, ...Mode[]] = isDecoded(payload)
    ? ['decoded', 'text', 'hex']
    : isText
      ? ['text', 'hex']
      : ['hex', 'text'];
  const [mode, setMode] = useQueryChoice(param, modes);
  const labels = { decoded: ENCODING_LABELS[encoding], text: 'Text', hex: 'Hex' };
  const needsBytes = mode === 'hex' || (mode === 'text' && !isText);
  const bytes = useQuery<Uint8Array>(needsBytes ? (rawPath ?? param) : null, {
    load: async (signal) =>
      rawPath === undefined
        ? bytesOf(payload)
        : new Uint8Array(await (await apiFetch(rawPath, { signal })).arrayBuffer()),
  });
  const text = useMemo(() => {
    if (!needsBytes) return payload.data;
    return mode === 'text' && bytes.data
      ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes.data)
      : null;
  }, [payload, mode, bytes.data]);
  const hexBytes = bytes.data && bytes.data.length <= MAX_HEX_COPY_BYTES ? bytes.data : null;
  const copied = text ?? (hexBytes && ((): string => toHex(hexBytes)));
  const name = title.toLowerCase();
  return (
    <div class="records-section">
      <div class="row">
        <h3>{title}</h3>
        <span class="muted">{formatBytes(payload.sizeBytes)}</span>
        <span class="grow">
          {schemaId !== null && (
            <a href={schemaLink(schemaId, payload.schemaContext ?? '.')}>Schema {schemaId}</a>
          )}
        </span>
        <Segmented
          label={`${title} view`}
          value={mode}
          options={modes.map((value) => ({ value, label: labels[value] }))}
          onChange={setMode}
        />
        {copied === null ? (
          <IconButton icon="copy" label={`Copy ${name}`} disabled />
        ) : (
          <CopyButton text={copied} label={`Copy ${name}`} />
        )}
        {rawPath !== undefined && (
          <a
            class="button ghost small icon-only"
            download=""
            href={apiUrl(rawPath)}
            aria-label={`Download ${name}`}
            title={`Download ${name}`}
          >
            <Icon name="download" />
          </a>
        )}
      </div>
      {payload.error !== null && <Notice tone="warning">Not decoded: {payload.error}</Notice>}
      {payload.warning !== undefined && <Notice tone="warning">{payload.warning}</Notice>}
      {text === null ? (
        <QueryView query={bytes}>{(data) => <HexView label={`${title} contents`} bytes={data} />}</QueryView>
      ) : (
        <FindableText key={mode} title={title} text={text} asJson={mode === 'decoded' && isJson(payload)} />
      )}
    </div>
  );
}

export function AbsentPayload({ title, label }: { readonly title: string; readonly label: string }): VNode {
  return (
    <div class="row">
      <h3>{title}</h3>
      <Badge>{label}</Badge>
    </div>
  );
}

function HexView({ label, bytes }: { readonly label: string; readonly bytes: Uint8Array }): VNode {
  const layOut = useCallback(
    function* (columns: number): Layout<TextDocument> {
      yield;
      return layOutHex(bytes, columns);
    },
    [bytes],
  );
  return <TextViewer label={label} layOut={layOut} />;
}

interface FindableTextProps {
  readonly title: string;
  readonly text: string;
  readonly asJson: boolean;
}

function FindableText({ title, text, asJson }: FindableTextProps): VNode {
  const searched = highlightOf(useRecordView());
  const [term, setTerm] = useState('');
  const [found, setFound] = useState<{ readonly position: number } | null>(null);
  const layOut = useCallback(
    function* (columns: number): Layout<TextDocument> {
      return (asJson ? yield* layOutJson(text, columns) : null) ?? (yield* layOutText(text, columns));
    },
    [text, asJson],
  );
  const pattern = literalPattern(term, true);
  const find = (): void =>
    setFound(pattern && { position: findNext(text, pattern, (found?.position ?? -1) + 1) });
  const edit = (next: string): void => {
    setTerm(next);
    setFound(null);
  };
  const isMissing = found?.position === -1;
  return (
    <>
      <TextViewer
        label={`${title} contents`}
        layOut={layOut}
        highlight={pattern ?? searched}
        target={isMissing ? null : found}
      />
      {text.length >= MIN_FIND_CHARS && (
        <Form onSubmit={find}>
          <TextField
            type="search"
            label={`Find in ${title.toLowerCase()}`}
            hideLabel
            placeholder="Find (Enter for the next match)"
            value={term}
            error={isMissing ? 'No matches' : null}
            onChange={edit}
          />
        </Form>
      )}
    </>
  );
}

function bytesOf({ encoding, data }: Payload): Uint8Array {
  if (encoding !== 'base64') return new TextEncoder().encode(data);
  const binary = atob(data);
  return new Uint8Array(binary.length).map((_, index) => binary.charCodeAt(index));
}
