import type { VNode } from 'preact';
import type { GroupSummary } from '../../../src/gateway/api/groups/model.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { formatInt } from '../../ui/format.ts';

const STATE_TONES: Readonly<Record<string, Tone>> = { Stable: 'success', Empty: 'neutral', Dead: 'danger' };

/** The other states are all phases of a rebalance. */
export function GroupState({ state }: { readonly state: string }): VNode {
  return <Badge tone={STATE_TONES[state] ?? 'warning'}>{state || 'Unknown'}</Badge>;
}

/** Clients other than consumers also use classic groups, so those are told apart by their protocol. */
export function typeLabel({ type, protocolType }: GroupSummary): string {
  if (type !== 'classic') return type.charAt(0).toUpperCase() + type.slice(1);
  if (protocolType === 'consumer') return 'Classic';
  return protocolType === '' ? 'Simple' : `Classic (${protocolType})`;
}

export function formatLag({ lag, maxLag, isLagPartial }: GroupSummary): string {
  if (!isLagPartial) return formatInt(lag);
  const isNoneKnown = lag === null || lag === '0';
  if (maxLag !== null) return `${isNoneKnown ? 'Up' : formatInt(lag)} to ${formatInt(maxLag)}`;
  return isNoneKnown ? 'Unknown' : `≥ ${formatInt(lag)}`;
}

/** Old clients can commit offsets with an empty group ID. */
export function groupName(groupId: string): string {
  return groupId.trim() === '' ? JSON.stringify(groupId) : groupId;
}
