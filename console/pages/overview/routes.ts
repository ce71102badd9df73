import type { PageDefinition } from '../../shell/page-definition.ts';
import { OverviewPage } from './overview-page.tsx';

export const OVERVIEW_PAGES: readonly PageDefinition[] = [
  { path: '', component: OverviewPage, nav: { label: 'Overview', icon: 'overview' } },
];
