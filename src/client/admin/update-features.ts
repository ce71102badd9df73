import { ErrorCode } from '../../base/errors.ts';
import { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../protocol/messages/update-features.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError, type ClientError } from '../client-error.ts';

const UPDATE_FEATURES = defineCall(UpdateFeaturesRequest, UpdateFeaturesResponse);
/** Version 0 cannot validate an update without applying it. */
const VALIDATE_FEATURES = { ...UPDATE_FEATURES, minVersion: 1 };
const TIMEOUT_MS = 60_000;
/** UpdateFeatures upgrade types. */
const UPGRADE = 1;
const SAFE_DOWNGRADE = 2;

export interface UpdateFeaturesOptions {
  /** Allow lossless downgrades. */
  readonly downgrade: boolean;
  /** Validate the update without applying it. */
  readonly validateOnly: boolean;
}

/**
 * Atomically sets the levels of the named features (KIP-584).
 * @throws ClientError
 */
export async function updateFeatures(
  admin: Admin,
  levels: ReadonlyMap<string, number>,
  { downgrade, validateOnly }: UpdateFeaturesOptions,
): Promise<void> {
  const upgradeType = downgrade ? SAFE_DOWNGRADE : UPGRADE;
  const buildRequest = (version: number) => ({
    timeoutMs: TIMEOUT_MS,
    featureUpdates: [...levels].map(([feature, maxVersionLevel]) => ({
      feature,
      maxVersionLevel,
      // Version 0 has a downgrade flag instead of an upgrade type.
      ...(version === 0 ? { allowDowngrade: downgrade } : { upgradeType }),
    })),
    ...(version === 0 ? {} : { validateOnly }),
  });
  await admin.requestController(
    validateOnly ? VALIDATE_FEATURES : UPDATE_FEATURES,
    buildRequest,
    updateError,
  );
}

function updateError({ errorCode, errorMessage, results }: UpdateFeaturesResponse): ClientError | null {
  // Before version 2, errors can also be reported per feature.
  const rejected = results.find((result) => result.errorCode !== ErrorCode.NONE);
  const code = errorCode === ErrorCode.NONE ? (rejected?.errorCode ?? ErrorCode.NONE) : errorCode;
  if (code === ErrorCode.NONE) return null;
  return responseError('update features', code, errorMessage ?? rejected?.errorMessage);
}
