import type { PageDefinition } from '../../shell/page-definition.ts';
import { UsersPage } from './users-page.tsx';

export const USER_PAGES: readonly PageDefinition[] = [
  { path: 'users', component: UsersPage, nav: { label: 'Users', icon: 'users' } },
];
