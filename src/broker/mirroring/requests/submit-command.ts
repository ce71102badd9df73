import { ErrorCode } from '../../../base/errors.ts';
import type { ControllerChannel } from '../../../metadata/channel/controller-channel.ts';
import type { MirrorCommand } from '../../../protocol/mirrors/mirror-commands.ts';

/** How controllers without mirrors reject the request, which has no broker epoch. */
const UNSUPPORTED_CODES: readonly ErrorCode[] = [
  ErrorCode.STALE_BROKER_EPOCH,
  ErrorCode.BROKER_ID_NOT_REGISTERED,
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.NONE,
];

/**
 * Sends a command to the active controller under the broker's identity, and completes asynchronously. Except
 * for `update-partitions`, it waits a limited time for the local metadata to include the change.
 */
export function submitCommand(
  channel: ControllerChannel,
  command: MirrorCommand,
  done: (errorCode: ErrorCode, errorMessage: string | null) => void,
): void {
  const request = {
    brokerId: -1,
    brokerEpoch: -1,
    directories: [],
    mirrorCommand: Buffer.from(JSON.stringify(command)),
    awaitsMetadata: command.type !== 'update-partitions',
  };
  channel.assignReplicasToDirs(request, (channelError, response) => {
    const result = response?.mirrorResult ?? null;
    if (result !== null) return done(result.errorCode ?? ErrorCode.NONE, result.errorMessage ?? null);
    const errorCode = response?.errorCode ?? channelError;
    if (!UNSUPPORTED_CODES.includes(errorCode)) return done(errorCode, null);
    return done(
      ErrorCode.UNSUPPORTED_VERSION,
      'The active controller does not support mirrors. It runs Apache Kafka or an older release of Odradek.',
    );
  });
}
