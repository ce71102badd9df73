import type { PageDefinition } from '../../shell/page-definition.ts';
import { RecordPage } from './record-detail.tsx';

export const RECORD_PAGES: readonly PageDefinition[] = [
  { path: 'topics/:topic/records/:partition/:offset', component: RecordPage },
];
