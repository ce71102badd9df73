import type { PageDefinition } from '../../shell/page-definition.ts';
import { ClientsPage } from './clients-page.tsx';

export const CLIENT_PAGES: readonly PageDefinition[] = [
  { path: 'clients', component: ClientsPage, nav: { label: 'Clients', icon: 'clients' } },
];
