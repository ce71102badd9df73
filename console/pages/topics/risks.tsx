/** Warns in a dialog about the change that it would submit. */
import type { VNode } from 'preact';
import type { ChangeRisks, ProposedChange } from '../../../src/gateway/api/topics/model.ts';
import { api } from '../../ui/data/api.ts';
import { useDebounced } from '../../ui/data/debounce.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Notice } from '../../ui/states.tsx';
import { topicPath } from './values.ts';

interface RiskCheck {
  readonly notices: VNode;
  /** Call this before applying the change. It rejects if there are warnings that the user has not seen. */
  readonly requireSeen: () => Promise<void>;
}

const SEVERE_RISKS = new Set(['UNDER_MIN_ISR', 'REGISTRY_TOPIC', 'REMOTE_METADATA_TOPIC']);

/** @param change null while the form is incomplete */
export function useRisks(topic: string, change: ProposedChange | null): RiskCheck {
  const key = JSON.stringify([topic, change]);
  const load = (signal?: AbortSignal): Promise<ChangeRisks> =>
    api.post(`${topicPath(topic)}/risks`, change, signal);
  const { data, error } = useQuery(useDebounced(key) === key && change !== null ? key : null, { load });
  const notices = (
    <>
      {error && <Notice tone="warning">The change could not be checked: {error.message}</Notice>}
      {data?.risks.map(({ code, message }) => (
        <Notice key={message} tone={SEVERE_RISKS.has(code) ? 'danger' : 'warning'}>
          {message}
        </Notice>
      ))}
    </>
  );
  const requireSeen = async (): Promise<void> => {
    if (change === null || data !== undefined || error !== undefined) return;
    if ((await load()).risks.length > 0)
      throw new Error('Nothing has changed yet. Read the warning, then submit again.');
  };
  return { notices, requireSeen };
}
