import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { SubjectLevels, SubjectList, SubjectSummary } from '../../../src/gateway/api/schemas/model.ts';
import { subjectLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { navigate, useQueryFlag } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button, LinkButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { REGISTRY_ADMIN } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Checkbox, Form, TextField } from '../../ui/form.tsx';
import { Page } from '../../ui/page.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { TYPE_LABELS } from './links.ts';
import { Setting, SettingsDialog, useSettings } from './settings.tsx';
import { StoreNotice } from './store-notice.tsx';

/** The API's limit, which exceeds the number of rows that a table renders. */
const MAX_LEVEL_SUBJECTS = 100;
const LEVEL_BATCH_DELAY_MS = 50;

type Level = SubjectLevels['levels'][number]['compatibility'];

/** Loads the compatibility levels of the rendered rows, with one request for all of them. */
class LevelLoader {
  readonly #waiting = new Map<string, (level: Level) => void>();
  #isLoading = false;

  /** Returns a function that cancels the request. */
  request(subject: string, onLoaded: (level: Level) => void): () => void {
    this.#waiting.set(subject, onLoaded);
    if (!this.#isLoading) void this.#load();
    return () => void this.#waiting.delete(subject);
  }

  async #load(): Promise<void> {
    this.#isLoading = true;
    do {
      await new Promise((resolve) => setTimeout(resolve, LEVEL_BATCH_DELAY_MS));
      const subjects = [...this.#waiting.keys()].slice(0, MAX_LEVEL_SUBJECTS);
      // After a failure, the cells show the level as unknown.
      const response = await api.post<SubjectLevels>('schemas/levels', { subjects }).catch(() => null);
      for (const [index, subject] of subjects.entries()) {
        this.#waiting.get(subject)?.(response?.levels[index]?.compatibility ?? null);
        this.#waiting.delete(subject);
      }
    } while (this.#waiting.size > 0);
    this.#isLoading = false;
  }
}

function LevelCell({
  loader,
  subject,
}: {
  readonly loader: LevelLoader;
  readonly subject: string;
}): VNode | null {
  const [level, setLevel] = useState<Level>();
  useEffect(() => loader.request(subject, setLevel), [loader, subject]);
  return level === undefined ? null : <Setting setting={level} />;
}

function columnsFor(loader: LevelLoader): Column<SubjectSummary>[] {
  const name = ({ subject, isDeleted }: SubjectSummary): VNode => (
    <>
      <a href={subjectLink(subject)}>{subject}</a> {isDeleted && <Badge tone="warning">Soft-deleted</Badge>}
    </>
  );
  return [
    { id: 'subject', header: 'Subject', cell: name, sort: (s) => s.subject },
    {
      id: 'type',
      header: 'Type',
      width: '140px',
      cell: (s) => <Badge>{TYPE_LABELS[s.type]}</Badge>,
      sort: (s) => s.type,
    },
    {
      id: 'level',
      header: 'Compatibility',
      width: '260px',
      cell: (s) => <LevelCell loader={loader} subject={s.subject} />,
    },
    {
      id: 'version',
      header: 'Latest version',
      width: '140px',
      align: 'right',
      cell: (s) => s.latestVersion,
      sort: (s) => s.latestVersion,
    },
    {
      id: 'id',
      header: 'Schema ID',
      width: '120px',
      align: 'right',
      cell: (s) => s.latestId,
      sort: (s) => s.latestId,
    },
  ];
}

const FILTER = { label: 'Filter subjects', text: ({ subject }: SubjectSummary): string => subject };

export function SubjectsPage(): VNode {
  const [deleted, setDeleted] = useQueryFlag('deleted');
  const [isEditing, setEditing] = useState(false);
  const query = useQuery<SubjectList>(withQuery('schemas/subjects', { deleted: deleted || null }));
  const { data: settings, refresh } = useSettings(null);
  const columns = useMemo(() => columnsFor(new LevelLoader()), [settings?.compatibility?.value]);
  const actions = (
    <>
      <IdLookup />
      <Button
        icon="edit"
        mutating
        requires={REGISTRY_ADMIN}
        disabled={!settings?.compatibility}
        onClick={() => setEditing(true)}
      >
        Global settings
      </Button>
      <LinkButton variant="primary" icon="plus" mutating href="schemas/register">
        Register schema
      </LinkButton>
    </>
  );
  const description = settings?.compatibility && (
    <>
      Global compatibility <Setting setting={settings.compatibility} />, mode{' '}
      <Setting setting={settings.mode} />
    </>
  );
  return (
    <Page title="Schemas" description={description} actions={actions}>
      <StoreNotice onRestored={refresh} />
      <QueryView query={query}>
        {({ subjects, isTruncated }) => (
          <>
            {isTruncated && (
              <Notice tone="warning">The registry has more subjects than this list can show.</Notice>
            )}
            <Table
              label="Subjects"
              rows={subjects}
              columns={columns}
              rowKey={FILTER.text}
              filter={FILTER}
              defaultSort="subject"
              toolbar={<Checkbox label="Show soft-deleted" checked={deleted} onChange={setDeleted} />}
              empty={
                <EmptyState icon="schemas" title="No subjects">
                  Subjects appear when a producer or a user registers a schema.
                </EmptyState>
              }
            />
          </>
        )}
      </QueryView>
      {isEditing && settings && (
        <SettingsDialog
          subject={null}
          settings={settings}
          onSaved={refresh}
          onClose={() => setEditing(false)}
        />
      )}
    </Page>
  );
}

function IdLookup(): VNode {
  const [id, setId] = useState('');
  return (
    <Form class="row" onSubmit={() => navigate(`schemas/ids/${id}`)}>
      <TextField
        label="Go to schema ID"
        hideLabel
        placeholder="Go to schema ID"
        inputMode="numeric"
        pattern="\d{1,10}"
        required
        value={id}
        onChange={setId}
      />
    </Form>
  );
}
