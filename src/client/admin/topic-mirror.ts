/** Finds the mirror that makes a topic read-only. Unlike describing mirrors, this needs no cluster ACL. */
import { ErrorCode } from '../../base/errors.ts';
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from '../../protocol/messages/describe-configs.ts';
import { type ClientError, responseError } from '../client-error.ts';
import { ResourceType } from './configs.ts';

export const MIRROR_CONFIG = 'odradek.mirror';

export function topicMirrorRequest(topic: string): Pick<DescribeConfigsRequest, 'resources'> {
  return {
    resources: [
      { resourceType: ResourceType.TOPIC, resourceName: topic, configurationKeys: [MIRROR_CONFIG] },
    ],
  };
}

/** Returns null for an ordinary topic. */
export function topicMirrorOf({ results: [result] }: DescribeConfigsResponse): string | null | ClientError {
  if (result !== undefined && result.errorCode !== ErrorCode.NONE)
    return responseError(
      `describe config ${MIRROR_CONFIG} of topic ${result.resourceName}`,
      result.errorCode,
    );
  return result?.configs.find(({ name }) => name === MIRROR_CONFIG)?.value || null;
}
