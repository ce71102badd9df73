import type { PageDefinition } from '../../shell/page-definition.ts';
import { BalancerPage } from './balancer-page.tsx';
import { BrokerPage } from './broker-page.tsx';
import { OverviewPage } from './overview-page.tsx';

export const OVERVIEW_PAGES: readonly PageDefinition[] = [
  { path: '', component: OverviewPage, nav: { label: 'Overview', icon: 'overview' } },
  { path: 'balancer', component: BalancerPage },
  { path: 'brokers/:nodeId', component: BrokerPage },
];
