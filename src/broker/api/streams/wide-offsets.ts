import { StreamsGroupHeartbeatRequest } from '../../../protocol/messages/streams-group-heartbeat.ts';
import {
  array,
  commonStruct,
  int32,
  message,
  type MessageOf,
  string,
  wideInt64,
} from '../../../protocol/schema.ts';

const TaskOffset = commonStruct('TaskOffset', '0+', {
  subtopologyId: string('0+'),
  partition: int32('0+'),
  offset: wideInt64('0+'),
});

/**
 * StreamsGroupHeartbeat with full-range task offsets. Kafka Streams sends `Long.MAX_VALUE` for an unknown or
 * overflowing offset sum, which an `int64` field rejects.
 */
export const WideHeartbeatRequest = message(
  {
    name: 'StreamsGroupHeartbeatRequest',
    kind: 'request',
    apiKey: StreamsGroupHeartbeatRequest.apiKey as number,
    listeners: ['broker'],
    versions: '0-1',
    flexible: '0+',
  },
  () => ({
    ...StreamsGroupHeartbeatRequest.fields(),
    taskOffsets: array('0+', TaskOffset, { nullable: '0+', default: null }),
    taskEndOffsets: array('0+', TaskOffset, { nullable: '0+', default: null }),
  }),
);
type WideHeartbeatRequest = MessageOf<typeof WideHeartbeatRequest>;

/** Clamps the task offsets to the safe integer range, which preserves their order. */
export function withSafeOffsets(request: WideHeartbeatRequest): StreamsGroupHeartbeatRequest {
  const clamp = (offsets: WideHeartbeatRequest['taskOffsets']): StreamsGroupHeartbeatRequest['taskOffsets'] =>
    offsets?.map((task) => ({
      ...task,
      offset: Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(task.offset), Number.MAX_SAFE_INTEGER)),
    })) ?? null;
  return {
    ...request,
    taskOffsets: clamp(request.taskOffsets),
    taskEndOffsets: clamp(request.taskEndOffsets),
  };
}
