import type { VNode } from 'preact';
import type { TopicSubjects } from '../../../src/gateway/api/schemas/model.ts';
import { subjectLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useSession } from '../../shell/session.ts';
import { useQuery } from '../../ui/data/query.ts';
import { LinkList } from '../../ui/resource-links.tsx';
import { topicPath } from './values.ts';

/** Links to a topic's clients, ACLs and subjects. */
export function RelatedLinks({ topic }: { readonly topic: string }): VNode {
  const { hasSchemaRegistry, signInMethods } = useSession();
  const { data, error } = useQuery<TopicSubjects>(hasSchemaRegistry ? `${topicPath(topic)}/subjects` : null);
  return (
    <>
      <a href={withQuery('clients', { topic })}>Traffic</a>
      {signInMethods.length > 0 && (
        <>
          {' · '}
          <a href={withQuery('acls', { type: 'TOPIC', resource: topic })}>Access</a>
        </>
      )}
      {error && <span title={error.message}> · subjects unavailable</span>}
      {data && data.subjects.length > 0 && (
        <>
          {data.subjects.length === 1 ? ' · subject ' : ' · subjects '}
          <LinkList names={data.subjects} linkTo={subjectLink} />
        </>
      )}
    </>
  );
}
