import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import {
  hasControllerRegistration,
  hasControllerUnregistration,
} from '../../metadata/features/metadata-version.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import type { ControllerContext } from '../controller-context.ts';
import type { ControllerResult } from '../controller-request.ts';
import { mirrorSupportProblem } from '../../metadata/mirrors/mirror-support.ts';

/**
 * Handles ControllerRegistration (KIP-919), which records a controller's endpoints and supported features.
 * UpdateFeatures never raises a feature above what a registered controller supports. A new incarnation
 * replaces the previous one.
 */
export function registerController(
  { state }: ControllerContext,
  request: ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['response']> {
  if (!hasControllerRegistration(state.image.features.metadataVersion)) {
    const message = "The cluster's metadata.version does not support controller registration";
    return { records: [], response: responseFor(ErrorCode.UNSUPPORTED_VERSION, message) };
  }
  const { controllerId, incarnationId, listeners, features } = request;
  const nodeRejection = mirrorSupportProblem(state.image, controllerId, request);
  if (nodeRejection !== null)
    return {
      records: [],
      nodeRejection,
      response: responseFor(ErrorCode.UNSUPPORTED_VERSION, nodeRejection),
    };
  const record = metadataRecord('RegisterControllerRecord', {
    controllerId,
    incarnationId,
    zkMigrationReady: false,
    endPoints: listeners.map((listener) => ({ ...listener })),
    features: features.map((feature) => ({ ...feature })),
  });
  return { records: [record], isAtomic: true, response: responseFor(ErrorCode.NONE, null) };
}

/**
 * Handles UnregisterController, after which the controller no longer limits feature upgrades. The voter
 * set is unaffected, and a controller that is still running registers again.
 */
export function unregisterController(
  { state, nodeId }: ControllerContext,
  { controllerId }: ControllerApis[typeof ApiKey.UNREGISTER_CONTROLLER]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.UNREGISTER_CONTROLLER]['response']> {
  const reject = (errorCode: ErrorCode, message: string) => ({
    records: [],
    response: responseFor(errorCode, message),
  });
  if (controllerId === nodeId)
    return reject(
      ErrorCode.INVALID_REQUEST,
      `Controller ${nodeId} is the active controller and cannot be unregistered.`,
    );
  if (!hasControllerUnregistration(state.image.features.metadataVersion))
    return reject(
      ErrorCode.UNSUPPORTED_VERSION,
      'Unregistering a controller requires metadata.version 4.4-IV2 or later.',
    );
  if (!state.image.cluster.controllers.has(controllerId))
    return reject(
      ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
      `Controller ID ${controllerId} is not currently registered.`,
    );
  return {
    records: [metadataRecord('UnregisterControllerRecord', { controllerId })],
    response: responseFor(ErrorCode.NONE, null),
  };
}

function responseFor(errorCode: ErrorCode, errorMessage: string | null) {
  return { throttleTimeMs: 0, errorCode, errorMessage };
}
