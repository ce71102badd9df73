import type { VNode } from 'preact';
import { Page } from '../../ui/page.tsx';

export function OverviewPage(): VNode {
  return <Page title="Overview" />;
}
