import type { VNode } from 'preact';
import { Badge, type Tone } from '../../ui/badge.tsx';

const TONES: Readonly<Record<string, Tone>> = {
  Ongoing: 'info',
  PrepareCommit: 'info',
  CompleteCommit: 'success',
  PrepareAbort: 'warning',
  CompleteAbort: 'warning',
  PrepareEpochFence: 'warning',
};

export function StateBadge({ state }: { readonly state: string }): VNode {
  return <Badge tone={TONES[state]}>{state}</Badge>;
}
