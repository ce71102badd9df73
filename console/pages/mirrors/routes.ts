import type { PageDefinition } from '../../shell/page-definition.ts';
import { MirrorPage } from './mirror-page.tsx';
import { MirrorsPage } from './mirrors-page.tsx';

export const MIRROR_PAGES: readonly PageDefinition[] = [
  { path: 'mirrors', component: MirrorsPage, nav: { label: 'Mirrors', icon: 'copy' } },
  { path: 'mirrors/:mirror', component: MirrorPage },
  { path: 'mirrors/:mirror/topics/:topic', component: MirrorPage },
];
