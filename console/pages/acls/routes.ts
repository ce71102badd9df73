import type { PageDefinition } from '../../shell/page-definition.ts';
import { AclsPage } from './acls-page.tsx';

export const ACL_PAGES: readonly PageDefinition[] = [
  { path: 'acls', component: AclsPage, nav: { label: 'ACLs', icon: 'acls' } },
];
