import type { PageDefinition } from '../../shell/page-definition.ts';
import { QuotasPage } from './quotas-page.tsx';

export const QUOTA_PAGES: readonly PageDefinition[] = [
  { path: 'quotas', component: QuotasPage, nav: { label: 'Quotas', icon: 'quotas' } },
];
