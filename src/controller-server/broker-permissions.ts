import { isBrokerOwnedTopic } from '../metadata/topics/internal-topics.ts';
import {
  AclOperation,
  type Authorizer,
  CLUSTER_RESOURCE,
  type Requester,
  ResourceType,
} from '../security/authorizer.ts';
import { ApiKey } from '../protocol/api-keys.ts';

/**
 * Makes ClusterAction sufficient for the two admin requests that a broker sends on its own behalf: creating
 * an internal topic and reading the high watermark of the metadata log. This grants nothing new, because
 * ClusterAction already allows an Envelope on behalf of any principal.
 */
export function withBrokerPermissions(authorizer: Authorizer): Authorizer {
  const isImplied: Authorizer['permits'] = (requester, operation, resourceType, name) =>
    isNeededByBrokers(requester, operation, resourceType, name) &&
    authorizer.permits(requester, AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_RESOURCE);
  return {
    isConfigured: authorizer.isConfigured,
    get isLoading() {
      return authorizer.isLoading;
    },
    authorize: (...check) => isImplied(...check) || authorizer.authorize(...check),
    permits: (...check) => isImplied(...check) || authorizer.permits(...check),
    permitsAny: (...check) => authorizer.permitsAny(...check),
    authorizedOperations: (...check) => authorizer.authorizedOperations(...check),
  };
}

function isNeededByBrokers(
  { apiKey }: Requester,
  operation: number,
  resourceType: number,
  name: string,
): boolean {
  if (apiKey === ApiKey.DESCRIBE_QUORUM) return operation === AclOperation.DESCRIBE;
  const isCreation = operation === AclOperation.CREATE && resourceType === ResourceType.TOPIC;
  return apiKey === ApiKey.CREATE_TOPICS && isCreation && isBrokerOwnedTopic(name);
}
