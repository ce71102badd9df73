import type { PageDefinition } from '../../shell/page-definition.ts';
import { TopicPage } from './topic-page.tsx';
import { TopicsPage } from './topics-page.tsx';

export const TOPIC_PAGES: readonly PageDefinition[] = [
  { path: 'topics', component: TopicsPage, nav: { label: 'Topics', icon: 'topics' } },
  { path: 'topics/:topic', component: TopicPage },
];
