import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  SchemaSettings,
  SchemaVersion,
  SubjectDetail,
  SubjectTopic,
} from '../../../src/gateway/api/schemas/model.ts';
import { schemaLink, subjectLink, topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { navigate, setQueryParams, useQueryParam } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button, CopyButton, LinkButton } from '../../ui/button.tsx';
import { Card, Properties } from '../../ui/card.tsx';
import { onSubject } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Select } from '../../ui/form.tsx';
import { Page } from '../../ui/page.tsx';
import { QueryView } from '../../ui/states.tsx';
import { DeleteDialog } from './delete-dialog.tsx';
import { SCHEMAS_CRUMB, TYPE_LABELS } from './links.ts';
import { formatSchema, References, SchemaDiff, SchemaText } from './schema-text.tsx';
import { Setting, SettingsDialog, useSettings } from './settings.tsx';

export function SubjectPage(): VNode {
  const [subject] = useQueryParam('subject');
  const [requested] = useQueryParam('version');
  const [dialog, setDialog] = useState<'settings' | 'subject' | 'version' | null>(null);
  const query = useQuery<SubjectDetail>(withQuery('schemas/subject', { subject }));
  const settings = useSettings(subject);
  const versions = query.data?.versions ?? [];
  const latest = versions.findLast(({ isDeleted }) => !isDeleted) ?? versions.at(-1);
  const version = Number(requested) || (latest?.version ?? 0);
  const close = (): void => setDialog(null);
  const onDeleted = (isPermanent: boolean): void => {
    if (dialog === 'subject' || (isPermanent && versions.length === 1)) return navigate('schemas');
    setQueryParams({ version: null, compare: null });
    query.refresh();
    settings.refresh();
  };
  const actions = query.data && (
    <SubjectActions
      subject={subject}
      version={version}
      hasSettings={settings.data !== undefined}
      open={setDialog}
    />
  );
  const isSoftDeleted =
    dialog === 'subject' ? query.data?.isDeleted : versions.find((v) => v.version === version)?.isDeleted;
  return (
    <Page
      title={subject || 'Subject'}
      breadcrumbs={[SCHEMAS_CRUMB]}
      badges={query.data?.isDeleted && <Badge tone="warning">Soft-deleted</Badge>}
      description={<TopicOfSubject subject={subject} />}
      actions={actions}
    >
      <QueryView query={query}>
        {(detail) => (
          <Version detail={detail} version={version} settings={settings.data}>
            <Button
              small
              icon="trash"
              mutating
              requires={onSubject('DELETE', subject)}
              onClick={() => setDialog('version')}
            >
              Delete version
            </Button>
          </Version>
        )}
      </QueryView>
      {dialog === 'settings' && settings.data && (
        <SettingsDialog
          subject={subject}
          settings={settings.data}
          onSaved={settings.refresh}
          onClose={close}
        />
      )}
      {(dialog === 'subject' || dialog === 'version') && (
        <DeleteDialog
          subject={subject}
          version={dialog === 'version' ? version : null}
          isSoftDeleted={isSoftDeleted ?? false}
          onDeleted={onDeleted}
          onClose={close}
        />
      )}
    </Page>
  );
}

interface SubjectActionsProps {
  readonly subject: string;
  readonly version: number;
  readonly hasSettings: boolean;
  readonly open: (dialog: 'settings' | 'subject') => void;
}

function SubjectActions({ subject, version, hasSettings, open }: SubjectActionsProps): VNode {
  const newVersionLink = withQuery('schemas/register', { subject, version });
  return (
    <>
      <Button
        icon="edit"
        mutating
        requires={onSubject('ALTER_CONFIGS', subject)}
        disabled={!hasSettings}
        onClick={() => open('settings')}
      >
        Settings
      </Button>
      <Button icon="trash" mutating requires={onSubject('DELETE', subject)} onClick={() => open('subject')}>
        Delete subject
      </Button>
      <LinkButton
        variant="primary"
        icon="plus"
        mutating
        requires={onSubject('WRITE', subject)}
        href={newVersionLink}
      >
        New version
      </LinkButton>
    </>
  );
}

function TopicOfSubject({ subject }: { readonly subject: string }): VNode | null {
  const topic = useQuery<SubjectTopic>(withQuery('schemas/subject/topic', { subject })).data?.topic;
  if (!topic) return null;
  return (
    <>
      For topic <a href={topicLink(topic)}>{topic}</a> and{' '}
      <a href={topicLink(topic, 'groups')}>its consumers</a>
    </>
  );
}

interface VersionProps {
  readonly detail: SubjectDetail;
  readonly version: number;
  readonly settings: SchemaSettings | undefined;
  /** Actions on the version. */
  readonly children: ComponentChildren;
}

function Version({ detail: { subject, versions }, version, settings, children }: VersionProps): VNode {
  const [compare, setCompare] = useQueryParam('compare');
  const query = useQuery<SchemaVersion>(withQuery('schemas/version', { subject, version }));
  const other = useQuery<SchemaVersion>(
    compare === '' ? null : withQuery('schemas/version', { subject, version: compare }),
  );
  const options = versions.toReversed().map((each) => ({
    value: String(each.version),
    label: `Version ${each.version}${each.isDeleted ? ' (soft-deleted)' : ''}`,
  }));
  const others = [
    { value: '', label: 'No comparison' },
    ...options
      .filter(({ value }) => value !== String(version))
      .map(({ value }) => ({ value, label: `Compared with version ${value}` })),
  ];
  const shown = query.data;
  const diff = (a: SchemaVersion, b: SchemaVersion): VNode =>
    a.version < b.version ? <SchemaDiff before={a} after={b} /> : <SchemaDiff before={b} after={a} />;
  return (
    <div class="schemas-layout">
      <Card>
        <div class="row">
          <Select
            label="Version"
            hideLabel
            value={String(version)}
            options={options}
            onChange={(next) =>
              setQueryParams({ version: next, compare: compare === next ? null : compare || null }, {})
            }
          />
          {versions.length > 1 && (
            <Select label="Compare with" hideLabel value={compare} options={others} onChange={setCompare} />
          )}
          <span class="grow" />
          {shown && <CopyButton label="Copy schema" text={() => formatSchema(shown.type, shown.schema)} />}
          {shown && children}
        </div>
        <QueryView query={query}>
          {(data) =>
            compare === '' ? (
              <SchemaText schema={data} />
            ) : (
              <QueryView query={other}>{(base) => diff(base, data)}</QueryView>
            )
          }
        </QueryView>
      </Card>
      {shown && (
        <Card title="Details">
          <Properties
            items={[
              ['Type', TYPE_LABELS[shown.type]],
              ['Schema ID', <a href={schemaLink(shown.id, contextOf(subject))}>{shown.id}</a>],
              ['Compatibility', <Setting setting={settings?.compatibility} />],
              ['Mode', <Setting setting={settings?.mode} />],
              ['References', <References references={shown.references} />],
              ['Referenced by', <ReferencedBy schema={shown} />],
            ]}
          />
        </Card>
      )}
    </div>
  );
}

/** Schema IDs are unique only within a context. */
function contextOf(subject: string): string | undefined {
  return /^:(\.[^:]+):/.exec(subject)?.[1];
}

function ReferencedBy({ schema }: { readonly schema: SchemaVersion }): VNode {
  const { referencedBy, referencedByCount } = schema;
  const context = contextOf(schema.subject);
  if (referencedByCount === 0) return <span class="muted">None</span>;
  return (
    <ul class="schemas-links">
      {referencedBy.flatMap(({ id, versions }) =>
        versions.length === 0
          ? [
              <li>
                <a href={schemaLink(id, context)}>Schema {id}</a>
              </li>,
            ]
          : versions.map(({ subject, version }) => (
              <li>
                <a href={subjectLink(subject, version)}>
                  {subject} v{version}
                </a>
              </li>
            )),
      )}
      {referencedByCount > referencedBy.length && <li>and {referencedByCount - referencedBy.length} more</li>}
    </ul>
  );
}
