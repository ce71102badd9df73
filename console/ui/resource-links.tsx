import { Fragment, type VNode } from 'preact';
import { brokerLink } from '../shell/links.ts';
import { formatInt, MISSING } from './format.ts';

const MAX_LINKS = 8;

export function BrokerLink({ nodeId }: { readonly nodeId: number | null }): VNode {
  if (nodeId === null) return <>{MISSING}</>;
  return (
    <a class="nowrap" href={brokerLink(nodeId)}>
      Broker {nodeId}
    </a>
  );
}

interface LinkListProps {
  readonly names: readonly string[];
  readonly linkTo: (name: string) => string;
}

/** Links separated by commas. A long list ends with the number of omitted names. */
export function LinkList({ names, linkTo }: LinkListProps): VNode {
  return (
    <>
      {names.length === 0 && MISSING}
      {names.slice(0, MAX_LINKS).map((name, index) => (
        <Fragment key={name}>
          {index > 0 && ', '}
          <a href={linkTo(name)}>{name}</a>
        </Fragment>
      ))}
      {names.length > MAX_LINKS && ` and ${formatInt(names.length - MAX_LINKS)} more`}
    </>
  );
}
