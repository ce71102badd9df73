import { describeRefusal } from '../../base/refusal.ts';
import { ApiError } from '../http/api-error.ts';

/**
 * @param reasons sentences that predict harm
 * @throws ApiError if there is a reason, unless the request sets `force`
 */
export function refuseUnlessForced(reasons: readonly string[], { force }: { readonly force: boolean }): void {
  if (reasons.length > 0 && !force)
    throw new ApiError(409, 'UNSAFE_CHANGE', describeRefusal(reasons, 'force=true'));
}
