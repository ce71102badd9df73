import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ProduceRecord, ProduceResponse } from '../../../src/gateway/api/records/produce/model.ts';
import type { TopicFormats } from '../../../src/gateway/api/records/payload-model.ts';
import { withQuery } from '../../shell/paths.ts';
import { api, asApiError } from '../../ui/data/api.ts';
import { type Query, useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox, Select } from '../../ui/form.tsx';
import { Notice } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';
import { type HeaderDraft, newDraft, toHeaderValue, toPayloadInput } from './editor/drafts.ts';
import { HeadersEditor } from './editor/headers-editor.tsx';
import { PayloadEditor } from './editor/payload-editor.tsx';
import { recordsPath } from './links.ts';
import { partitionOptions } from './query/controls.ts';
import { useRecordView, recordId } from './view-state.ts';

interface ProduceDialogProps {
  readonly topic: string;
  readonly partitionCount: number;
  readonly onProduced: (recordId: string) => void;
  readonly onClose: () => void;
}

export function ProduceDialog(props: ProduceDialogProps): VNode | null {
  const { topic } = props;
  const schemaContext = useRecordView().schemaContext || null;
  const formats = useQuery<TopicFormats>(
    withQuery(`topics/${encodeURIComponent(topic)}/formats`, { schemaContext }),
  );
  return formats.isLoading ? null : <ProduceForm {...props} formats={formats} />;
}

function ProduceForm(props: ProduceDialogProps & { readonly formats: Query<TopicFormats> }): VNode {
  const { topic, partitionCount, formats, onProduced, onClose } = props;
  const [key, setKey] = useState(() => newDraft(`${topic}-key`, formats.data?.key));
  const [value, setValue] = useState(() => newDraft(`${topic}-value`, formats.data?.value));
  const bypassesSchema =
    formats.data?.value.format === 'schema' && (value.encoding === 'text' || value.encoding === 'json');
  const [headers, setHeaders] = useState<readonly HeaderDraft[]>([]);
  const [partition, setPartition] = useState('');
  /** Undefined until the gateway has refused the topic. */
  const [allowInternal, setAllowInternal] = useState<boolean>();
  /** Undefined until the user or a refusal has set it. */
  const [force, setForce] = useState<boolean>();
  const explain = (error: unknown): never => {
    const { status, code, message } = asApiError(error);
    if (code === 'INTERNAL_TOPIC') setAllowInternal(false);
    if (code === 'SCHEMA_MISMATCH') setForce(false);
    const isUncertain = (status === 0 || status >= 500) && !message.includes('may have been written');
    if (!isUncertain) throw error;
    throw new Error(`The record may have been written; check the topic before you try again. ${message}`);
  };
  const produce = async (): Promise<void> => {
    const record: ProduceRecord = {
      // An empty key would send every record to the same partition.
      key: key.encoding === 'text' && key.data === '' ? null : toPayloadInput(key),
      value: toPayloadInput(value),
      headers: headers.map((header) => ({ key: header.key, value: toHeaderValue(header) })),
      partition: partition === '' ? undefined : Number(partition),
    };
    const body = { records: [record], allowInternal, force };
    const [result] = (await api.post<ProduceResponse>(recordsPath(topic), body).catch(explain)).results;
    if (!result || result.partition === null || result.offset === null)
      throw new Error(result?.error?.message ?? 'The record was not acknowledged.');
    toast(`Produced to partition ${result.partition} at offset ${result.offset}`);
    onProduced(recordId({ partition: result.partition, offset: result.offset }));
  };
  return (
    <FormDialog
      title={`Produce to ${topic}`}
      wide
      submitLabel="Produce record"
      onSubmit={produce}
      onClose={onClose}
    >
      {formats.error && (
        <Notice tone="warning">The topic's schemas could not be loaded: {formats.error.message}</Notice>
      )}
      <PayloadEditor name="Key" placeholder="Leave empty for a null key" draft={key} onChange={setKey} />
      <PayloadEditor name="Value" draft={value} onChange={setValue} />
      {bypassesSchema && (
        <Notice tone="warning">
          This topic has a value schema. Its consumers may fail on a value without one.
        </Notice>
      )}
      {(bypassesSchema || force !== undefined) && (
        <Checkbox label="Skip the schema check" checked={force ?? false} onChange={setForce} />
      )}
      <HeadersEditor headers={headers} onChange={setHeaders} />
      <Select
        label="Target partition"
        hint="Automatic hashes the key like the Java client. By default, librdkafka hashes it differently."
        value={partition}
        options={partitionOptions(partitionCount, 'Automatic')}
        onChange={setPartition}
      />
      {allowInternal !== undefined && (
        <Checkbox label="Allow an internal topic" checked={allowInternal} onChange={setAllowInternal} />
      )}
    </FormDialog>
  );
}
