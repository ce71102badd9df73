import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { hasControllerRegistration } from '../../metadata/features/metadata-version.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import type { ControllerContext } from '../controller-context.ts';
import type { ControllerResult } from '../controller-request.ts';

/**
 * Handles ControllerRegistration (KIP-919), which records a controller's endpoints and supported features.
 * UpdateFeatures never raises a feature above what a registered controller supports. A new incarnation
 * replaces the previous one.
 */
export function registerController(
  { state }: ControllerContext,
  request: ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['response']> {
  const responseFor = (errorCode: ErrorCode, errorMessage: string | null) => ({
    throttleTimeMs: 0,
    errorCode,
    errorMessage,
  });
  if (!hasControllerRegistration(state.image.features.metadataVersion)) {
    const message = "The cluster's metadata.version does not support controller registration";
    return { records: [], response: responseFor(ErrorCode.UNSUPPORTED_VERSION, message) };
  }
  const { controllerId, incarnationId, listeners, features } = request;
  const record = metadataRecord('RegisterControllerRecord', {
    controllerId,
    incarnationId,
    zkMigrationReady: false,
    endPoints: listeners.map((listener) => ({ ...listener })),
    features: features.map((feature) => ({ ...feature })),
  });
  return { records: [record], isAtomic: true, response: responseFor(ErrorCode.NONE, null) };
}
