import type { ComponentType, VNode } from 'preact';
import type { PageDefinition, PageProps } from '../../shell/page-definition.ts';
import { useSession } from '../../shell/session.ts';
import { Card } from '../../ui/card.tsx';
import { Page } from '../../ui/page.tsx';
import { EmptyState } from '../../ui/states.tsx';
import { IdPage } from './id-page.tsx';
import { RegisterPage } from './register-page.tsx';
import { SubjectPage } from './subject-page.tsx';
import { SubjectsPage } from './subjects-page.tsx';

export const SCHEMA_PAGES: readonly PageDefinition[] = [
  { path: 'schemas', component: withRegistry(SubjectsPage), nav: { label: 'Schemas', icon: 'schemas' } },
  { path: 'schemas/subject', component: withRegistry(SubjectPage) },
  { path: 'schemas/register', component: withRegistry(RegisterPage) },
  { path: 'schemas/ids/:id', component: withRegistry(IdPage) },
];

function withRegistry(Content: ComponentType<PageProps>): ComponentType<PageProps> {
  return (props) => (useSession().hasSchemaRegistry ? <Content {...props} /> : <NoRegistry />);
}

function NoRegistry(): VNode {
  return (
    <Page title="Schemas">
      <Card>
        <EmptyState icon="schemas" title="No schema registry is configured">
          <p>A registry stores Avro, Protobuf and JSON schemas, and lets the console decode records.</p>
          <p>
            Add <code class="nowrap">--schema-registry</code> to run the built-in one, or connect to an
            existing one with <code class="nowrap">odradek console --schema-registry-url URL</code>.
          </p>
        </EmptyState>
      </Card>
    </Page>
  );
}
