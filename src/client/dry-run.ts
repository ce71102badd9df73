import { assert } from '../base/assert.ts';
import type { Call } from './call.ts';

const READ_ONLY_API =
  /^(Describe|List)|Describe$|^(ApiVersions|Fetch|FindCoordinator|OffsetFetch|OffsetForLeaderEpoch)$/;

/** Asserts that a request cannot modify the cluster, meaning that it is read-only or validate-only. */
export function assertReadOnly<Request>(
  call: Call<Request, unknown>,
  buildRequest: (version: number) => Request,
): void {
  if (READ_ONLY_API.test(call.name)) return;
  const request: { validateOnly?: boolean; allowAutoTopicCreation?: boolean } = Object(
    buildRequest(call.maxVersion),
  );
  assert(
    // A Metadata request is read-only unless it allows topics to be created.
    request.validateOnly === true || request.allowAutoTopicCreation === false,
    `a dry run must not send ${call.name}`,
  );
}
