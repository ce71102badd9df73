import type { PageDefinition } from '../../shell/page-definition.ts';
import { GroupPage } from './group-page.tsx';
import { GroupsPage } from './groups-page.tsx';

export const GROUP_PAGES: readonly PageDefinition[] = [
  { path: 'groups', component: GroupsPage, nav: { label: 'Groups', icon: 'groups' } },
  { path: 'groups/detail', component: GroupPage },
];
