import type { VNode } from 'preact';
import type { SchemaById } from '../../../src/gateway/api/schemas/model.ts';
import { subjectLink } from '../../shell/links.ts';
import type { PageProps } from '../../shell/page-definition.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQueryParam } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { CopyButton } from '../../ui/button.tsx';
import { Card, Properties } from '../../ui/card.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { Page } from '../../ui/page.tsx';
import { QueryView } from '../../ui/states.tsx';
import { SCHEMAS_CRUMB, TYPE_LABELS } from './links.ts';
import { formatSchema, References, SchemaText } from './schema-text.tsx';

export function IdPage({ params: { id = '' } }: PageProps): VNode {
  const context = useQueryParam('context')[0] || null;
  const query = useQuery<SchemaById>(withQuery(`schemas/ids/${encodeURIComponent(id)}`, { context }));
  return (
    <Page title={`Schema ${id}`} breadcrumbs={[SCHEMAS_CRUMB]}>
      <QueryView query={query}>
        {(schema) => (
          <div class="schemas-layout">
            <Card
              title={TYPE_LABELS[schema.type]}
              actions={
                <CopyButton label="Copy schema" text={() => formatSchema(schema.type, schema.schema)} />
              }
            >
              <SchemaText schema={schema} />
            </Card>
            <Card title="Details">
              <Properties
                items={[
                  ['Registered as', <Versions versions={schema.versions} />],
                  ['References', <References references={schema.references} />],
                ]}
              />
            </Card>
          </div>
        )}
      </QueryView>
    </Page>
  );
}

function Versions({ versions }: Pick<SchemaById, 'versions'>): VNode {
  if (versions.length === 0) return <span class="muted">No subject that you can read</span>;
  return (
    <ul class="schemas-links">
      {versions.map(({ subject, version, isDeleted }) => (
        <li key={`${version} ${subject}`}>
          <a href={subjectLink(subject, version)}>
            {subject} v{version}
          </a>{' '}
          {isDeleted && <Badge tone="warning">Soft-deleted</Badge>}
        </li>
      ))}
    </ul>
  );
}
