/** Registers a new subject or, starting from the version in the URL, a new version. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  CompatibilityCheck,
  Registration,
  SchemaDraft,
  SchemaReference,
  SchemaType,
  SchemaVersion,
  SubjectList,
} from '../../../src/gateway/api/schemas/model.ts';
import { subjectLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { navigate, useQueryParam } from '../../shell/router.ts';
import { useReadOnly } from '../../shell/session.ts';
import { Button, IconButton } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { useDebounced } from '../../ui/data/debounce.ts';
import { onSubject } from '../../ui/data/permissions.ts';
import { useMutation, useQuery } from '../../ui/data/query.ts';
import { Checkbox, Form, Select, TextArea, TextField } from '../../ui/form.tsx';
import { Page } from '../../ui/page.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';
import { SCHEMAS_CRUMB, TYPE_LABELS } from './links.ts';
import { readableReasons, splitRejection } from './reasons.ts';
import { formatSchema } from './schema-text.tsx';

const TYPES = (Object.keys(TYPE_LABELS) as SchemaType[]).map((value) => ({
  value,
  label: TYPE_LABELS[value],
}));
const EXAMPLES: Readonly<Record<SchemaType, string>> = {
  AVRO: '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}',
  PROTOBUF: 'syntax = "proto3";\n\nmessage Order {\n  int64 id = 1;\n}',
  JSON: '{"type":"object","properties":{"id":{"type":"integer"}}}',
};

export function RegisterPage(): VNode {
  const [subject] = useQueryParam('subject');
  const [version] = useQueryParam('version');
  const base = useQuery<SchemaVersion>(
    version === '' ? null : withQuery('schemas/version', { subject, version }),
  );
  const blank: SchemaDraft = { subject, type: 'AVRO', schema: '', references: [], normalize: false };
  if (version === '')
    return (
      <Page title="Register schema" breadcrumbs={[SCHEMAS_CRUMB]}>
        <Editor initial={blank} />
      </Page>
    );
  return (
    <Page title="New version" breadcrumbs={[SCHEMAS_CRUMB, { label: subject, href: subjectLink(subject) }]}>
      <QueryView query={base}>
        {({ type, schema, references }) => (
          <Editor initial={{ ...blank, type, schema: formatSchema(type, schema), references }} />
        )}
      </QueryView>
    </Page>
  );
}

function Editor({ initial }: { readonly initial: SchemaDraft }): VNode {
  const [draft, setDraft] = useState(initial);
  const check = useMutation(async () => ({
    draft,
    ...(await api.post<CompatibilityCheck>('schemas/check', draft)),
  }));
  const register = useMutation(async () => {
    const { version, id, isNew } = await api.post<Registration>('schemas', draft);
    toast(`${isNew ? 'Registered' : 'Already registered'} as version ${version} with ID ${id}`);
    navigate(subjectLink(draft.subject, version));
  });
  const change = (changes: Partial<SchemaDraft>): void => setDraft({ ...draft, ...changes });
  const run = (action: () => void): void => {
    check.reset();
    register.reset();
    action();
  };
  // Enter submits the form even while the Register button is hidden.
  const submit = useReadOnly() ? check : register;
  const error = register.error ?? check.error;
  return (
    <Card>
      <Form onSubmit={() => run(submit.run)}>
        <div class="field-row">
          <TextField
            label="Subject"
            required
            placeholder="orders-value"
            hint="By convention, the topic name followed by -key or -value"
            value={draft.subject}
            onChange={(subject) => change({ subject })}
          />
          <Select label="Type" value={draft.type} options={TYPES} onChange={(type) => change({ type })} />
        </div>
        <TextArea
          label="Schema"
          required
          rows={20}
          placeholder={formatSchema(draft.type, EXAMPLES[draft.type])}
          value={draft.schema}
          onChange={(schema) => change({ schema })}
        />
        <ReferencesEditor references={draft.references} onChange={(references) => change({ references })} />
        {error && <Failure message={error.message} />}
        {check.data?.draft === draft && <Verdict {...check.data} />}
        <div class="row">
          <Checkbox
            label="Normalize"
            checked={draft.normalize}
            onChange={(normalize) => change({ normalize })}
          />
          <span class="grow" />
          <Button
            busy={check.isPending}
            disabled={draft.subject === '' || draft.schema === ''}
            onClick={() => run(check.run)}
          >
            Check compatibility
          </Button>
          <RegisterButton subject={draft.subject} busy={register.isPending} />
        </div>
      </Form>
    </Card>
  );
}

function RegisterButton({ subject, busy }: { readonly subject: string; readonly busy: boolean }): VNode {
  const settled = useDebounced(subject);
  const requires = settled === '' ? undefined : onSubject('WRITE', settled);
  return (
    <Button type="submit" variant="primary" mutating requires={requires} busy={busy}>
      Register
    </Button>
  );
}

function Failure({ message }: { readonly message: string }): VNode {
  const reasons = splitRejection(message);
  return reasons === null ? (
    <Notice tone="danger">{message}</Notice>
  ) : (
    <Verdict isCompatible={false} reasons={reasons} />
  );
}

function Verdict({ isCompatible, reasons }: CompatibilityCheck): VNode {
  if (isCompatible) return <Notice tone="success">The schema is compatible.</Notice>;
  return (
    <Notice tone="danger">
      The schema is not compatible.
      <ul>
        {reasons.flatMap(readableReasons).map((reason, index) => (
          <li key={index}>{reason}</li>
        ))}
      </ul>
    </Notice>
  );
}

interface ReferencesEditorProps {
  readonly references: readonly SchemaReference[];
  readonly onChange: (references: SchemaReference[]) => void;
}

function ReferencesEditor({ references, onChange }: ReferencesEditorProps): VNode {
  const subjects = useQuery<SubjectList>(references.length > 0 ? 'schemas/subjects' : null).data?.subjects;
  const latestOf = (name: string): number =>
    subjects?.find(({ subject }) => subject === name)?.latestVersion ?? 1;
  return (
    <>
      {references.map((reference, index) => {
        const change = (changes: Partial<SchemaReference>): void =>
          onChange(references.with(index, { ...reference, ...changes }));
        const label = `Reference ${index + 1}`;
        return (
          <div key={index} class="schemas-reference">
            <TextField
              label={`${label} name`}
              required
              placeholder="Type name, import path or $ref"
              value={reference.name}
              onChange={(name) => change({ name })}
            />
            <TextField
              label={`${label} subject`}
              required
              suggestions={subjects?.map(({ subject }) => subject)}
              value={reference.subject}
              onChange={(subject) => change({ subject, version: latestOf(subject) })}
            />
            <TextField
              label={`${label} version`}
              required
              type="number"
              min={1}
              value={String(reference.version || '')}
              onChange={(version) => change({ version: Number(version) })}
            />
            <IconButton
              icon="trash"
              label={`Remove reference ${index + 1}`}
              onClick={() => onChange(references.toSpliced(index, 1))}
            />
          </div>
        );
      })}
      <div>
        <Button
          small
          icon="plus"
          onClick={() => onChange([...references, { name: '', subject: '', version: 1 }])}
        >
          Add reference
        </Button>
      </div>
    </>
  );
}
