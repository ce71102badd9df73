/** The addresses of the pages that other areas link to. */
import { withQuery } from './paths.ts';

export function topicLink(topic: string, tab?: 'partitions' | 'configs' | 'groups' | 'transactions'): string {
  return withQuery(`topics/${encodeURIComponent(topic)}`, { tab });
}

export function groupLink(groupId: string): string {
  return withQuery('groups/detail', { id: groupId });
}

export function mirrorLink(mirror: string, topic?: string): string {
  const path = `mirrors/${encodeURIComponent(mirror)}`;
  return topic === undefined ? path : `${path}/topics/${encodeURIComponent(topic)}`;
}

export function brokerLink(nodeId: number): string {
  return `brokers/${nodeId}`;
}

export function subjectLink(subject: string, version?: number): string {
  return withQuery('schemas/subject', { subject, version });
}

export function schemaLink(id: number, context?: string): string {
  return withQuery(`schemas/ids/${id}`, { context });
}

export function transactionLink(transactionalId: string): string {
  return withQuery('transactions/detail', { id: transactionalId });
}

/** @param principal such as `User:alice` */
export function principalLink(principal: string): string {
  return withQuery('acls', { principal });
}
