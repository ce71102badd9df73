import type { PageDefinition } from '../../shell/page-definition.ts';
import { RecordPage } from './record-detail.tsx';
import { RecordsPage } from './topic-records.tsx';

export const RECORD_PAGES: readonly PageDefinition[] = [
  { path: 'topics/:topic/records', component: RecordsPage },
  { path: 'topics/:topic/records/:partition/:offset', component: RecordPage },
];
