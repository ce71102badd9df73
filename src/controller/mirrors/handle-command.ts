import { unreachable } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import { mirrorDefinition } from '../../metadata/mirrors/mirror-records.ts';
import type { MirrorCommandResponse } from '../../protocol/extensions/mirror-messages.ts';
import type { MirrorCommand } from '../../protocol/mirrors/mirror-commands.ts';
import { emptyResult } from '../../protocol/mirrors/mirror-requests.ts';
import { parseCommand } from '../../protocol/mirrors/payload-validation.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { ControllerContext } from '../controller-context.ts';
import { apiError, type ControllerResult } from '../controller-request.ts';
import { beginCutover, completeCutover, rollBack } from './cutover.ts';
import { setAcls } from './mirror-acls.ts';
import { NO_CHANGE, type Outcome } from './mirror-changes.ts';
import { attachTopic, updatePartitions, updateTopic } from './mirror-topics.ts';
import { alterMirror, createMirror, deleteMirror, markVerified, pauseOrResume } from './operator-commands.ts';

/** Repeating a command that has been applied succeeds, because its first response may have been lost. */
export function* handleMirrorCommand(
  context: ControllerContext,
  payload: Buffer,
): Steps<ControllerResult<InputOf<typeof MirrorCommandResponse>>> {
  const command = parseCommand(payload);
  const outcome =
    typeof command === 'string'
      ? apiError(ErrorCode.INVALID_REQUEST, command)
      : yield* apply(context, command);
  const mirrorResult =
    'errorCode' in outcome
      ? emptyResult(outcome.errorCode, outcome.errorMessage)
      : emptyResult(outcome.isPartial === true ? ErrorCode.REQUEST_TIMED_OUT : ErrorCode.NONE);
  return {
    ...('records' in outcome ? outcome : NO_CHANGE),
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, directories: [], mirrorResult },
  };
}

function* apply(context: ControllerContext, command: MirrorCommand): Steps<Outcome> {
  const definition = mirrorDefinition(context.state.image.configs, command.mirror);
  if (command.type === 'create') return createMirror(context, definition, command);
  if (definition === null && command.type === 'delete') return NO_CHANGE;
  if (definition === null || ('salt' in command && command.salt !== definition.salt))
    return apiError(ErrorCode.RESOURCE_NOT_FOUND, `Mirror ${command.mirror} does not exist.`);
  switch (command.type) {
    case 'alter':
      return alterMirror(definition, command);
    case 'pause':
    case 'resume':
      return yield* pauseOrResume(context, definition, command);
    case 'mark-verified':
      return yield* markVerified(context, command);
    case 'delete':
      return yield* deleteMirror(context, definition, command);
    case 'attach-topic':
      return yield* attachTopic(context, definition, command);
    case 'update-topic':
      return yield* updateTopic(context, command);
    case 'update-partitions':
      return yield* updatePartitions(context, command);
    case 'set-acls':
      return yield* setAcls(context, command);
    case 'begin-cutover':
      return yield* beginCutover(context, command);
    case 'complete-cutover':
      return yield* completeCutover(context, command);
    case 'roll-back':
      return yield* rollBack(context, command);
    default:
      return unreachable(command);
  }
}
