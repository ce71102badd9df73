/** Shows the risks of the change that a dialog would submit. */
import type { VNode } from 'preact';
import type { ChangeRisks, ProposedChange } from '../../../src/gateway/api/topics/model.ts';
import { api } from '../../ui/data/api.ts';
import { useDebounced } from '../../ui/data/debounce.ts';
import { useQuery } from '../../ui/data/query.ts';
import { type Force, useForce } from '../../ui/force.tsx';
import { Notice } from '../../ui/states.tsx';
import { topicPath } from './values.ts';

interface RiskCheck {
  readonly notices: VNode;
  /** Whether the brokers would reject the change even if it were forced. */
  readonly isRejected: boolean;
  /** Applies the change, or rejects if there are risks that the user has not seen. */
  readonly send: Force['send'];
}

/** @param change null while the form is incomplete */
export function useRisks(topic: string, change: ProposedChange | null): RiskCheck {
  const key = JSON.stringify([topic, change]);
  const load = (signal?: AbortSignal): Promise<ChangeRisks> =>
    api.post(`${topicPath(topic)}/risks`, change, signal);
  const { data, error } = useQuery(useDebounced(key) === key && change !== null ? key : null, { load });
  const isRejected = data?.risks.some(({ code }) => code === 'POLICY_VIOLATION') ?? false;
  const force = useForce(key, !isRejected && data?.risks.some(({ isBlocking }) => isBlocking));
  const notices = (
    <>
      {error && <Notice tone="warning">The change could not be checked: {error.message}</Notice>}
      {data?.risks.map(({ isBlocking, message }) => (
        <Notice key={message} tone={isBlocking ? 'danger' : 'warning'}>
          {message}
        </Notice>
      ))}
      {force.checkbox}
    </>
  );
  const send: Force['send'] = async (request) => {
    const isUnchecked = change !== null && data === undefined && error === undefined;
    if (isUnchecked && (await load()).risks.length > 0)
      throw new Error('Nothing has changed yet. Read the warning, then submit again.');
    return await force.send(request);
  };
  return { notices, isRejected, send };
}
