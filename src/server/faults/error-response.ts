/**
 * Builds an error response for any API from its request and response schemas. As clients expect, every topic,
 * partition or group in the request gets an entry with the error code.
 */
import { ErrorCode, invalidatesMetadata } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { type FieldLayout, layoutOf, type StructLayout } from '../../protocol/layout.ts';
import type { MessageSpec, PrimitiveName, UntypedMessage } from '../../protocol/schema.ts';

/** A request or one of its array elements, together with its layout. */
interface RequestNode {
  readonly element: PrimitiveName | StructLayout;
  readonly value: unknown;
}

/** Topic-level and partition-level errors, in addition to those that invalidate client metadata. */
const PARTITION_LEVEL_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.OFFSET_OUT_OF_RANGE,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
]);

/** Builds a response in which every part of `request` fails with `code`. */
export function buildErrorResponse(
  api: { readonly request: MessageSpec; readonly response: MessageSpec },
  version: number,
  request: object,
  code: ErrorCode,
): UntypedMessage {
  const node: RequestNode = { element: layoutOf(api.request, version).root, value: request };
  const response = buildStruct(layoutOf(api.response, version).root, node, undefined);
  setErrorCode(api.response, version, response, code);
  return response;
}

/**
 * Sets the error code in every error field of a response. The exception is a topic-level or partition-level
 * error, which clients do not expect at the top level: it is set there only if no nested entry could carry
 * it.
 */
export function setErrorCode(
  response: MessageSpec,
  version: number,
  body: UntypedMessage,
  code: ErrorCode,
): void {
  const { root } = layoutOf(response, version);
  const count = setNestedErrorCodes(root, body, code);
  const isPartitionLevel = PARTITION_LEVEL_ERRORS.has(code) || invalidatesMetadata(code);
  const errorField = root.fields.find(isErrorCode);
  if (errorField !== undefined && !(isPartitionLevel && count > 0)) body[errorField.name] = code;
}

/** Sets the error code in the array entries of `body`, at any depth. Returns the number of fields set. */
function setNestedErrorCodes(struct: StructLayout, body: UntypedMessage, code: ErrorCode): number {
  let count = 0;
  for (const { field, element } of arraysWithErrorCodes(struct)) {
    const errorField = element.fields.find(isErrorCode);
    for (const entry of listOf(body[field.name]).filter(isMessage)) {
      count += setNestedErrorCodes(element, entry, code);
      if (errorField === undefined) continue;
      entry[errorField.name] = code;
      count++;
    }
  }
  return count;
}

/** Returns the struct arrays that contain an error code at any depth. */
function arraysWithErrorCodes(
  struct: StructLayout,
): { readonly field: FieldLayout; readonly element: StructLayout }[] {
  return struct.fields.flatMap((field) => {
    const { element } = field;
    if (!field.present || field.type !== 'array' || element === null || typeof element === 'string')
      return [];
    const hasErrorCode = element.fields.some(isErrorCode) || arraysWithErrorCodes(element).length > 0;
    return hasErrorCode ? [{ field, element }] : [];
  });
}

function isErrorCode(field: FieldLayout): boolean {
  return field.present && (field.name === 'errorCode' || field.name === 'partitionErrorCode');
}

/**
 * Builds a response struct, copying matching fields from the request and using defaults for the rest.
 * @param key the field that identifies the entry; undefined for the top-level struct.
 */
function buildStruct(struct: StructLayout, node: RequestNode, key: FieldLayout | undefined): UntypedMessage {
  const elementLayouts = new Map(arraysWithErrorCodes(struct).map(({ field, element }) => [field, element]));
  return Object.fromEntries(
    struct.fields
      .filter(({ present }) => present)
      .map((field) => {
        const element = elementLayouts.get(field);
        if (element !== undefined)
          return [
            field.name,
            correspondingElements(element, node).map((entry) =>
              buildStruct(element, entry, element.fields.find(isKey)),
            ),
          ];
        return [field.name, requestValue(field, node, field === key) ?? defaultOf(field)];
      }),
  );
}

/** Whether the field can identify an entry. Nullable fields are excluded because they hold error messages. */
function isKey(field: FieldLayout): boolean {
  return field.present && !field.nullable && ['string', 'int32', 'uuid'].includes(field.type);
}

/**
 * Returns the request's value for the field with the same name and type. A key field falls back to the first
 * field of the same type.
 */
function requestValue(field: FieldLayout, { element, value }: RequestNode, isKeyField: boolean): unknown {
  if (typeof element === 'string') return isKeyField && element === field.type ? value : undefined;
  // Never copy int64 fields: they hold offsets and timestamps, which identify nothing and may be sentinels.
  if (!isMessage(value) || ['array', 'struct', 'int64'].includes(field.type)) return undefined;
  const hasSameType = (other: FieldLayout): boolean => other.present && other.type === field.type;
  const match =
    element.fields.find((other) => hasSameType(other) && other.name === field.name) ??
    (isKeyField ? element.fields.find(hasSameType) : undefined);
  return match === undefined ? undefined : value[match.name];
}

/**
 * Returns the request elements that correspond to the elements of a response array: the topics if the
 * response elements have a topic name, otherwise the elements of the request's first array.
 */
function correspondingElements(responseElement: StructLayout, node: RequestNode): RequestNode[] {
  const arrays = arraysOf(node);
  if (responseElement.fields.some(isTopicName)) {
    const topics = arrays.find(({ field }) => isTopicName(field) || elementsHaveTopicName(field));
    if (topics !== undefined) return topics.entries;
    const inner = arrays.flatMap(({ entries }) =>
      entries.flatMap((entry) => correspondingElements(responseElement, entry)),
    );
    if (inner.length > 0) return inner;
  }
  return arrays[0]?.entries ?? [];
}

function arraysOf({
  element,
  value,
}: RequestNode): { readonly field: FieldLayout; readonly entries: RequestNode[] }[] {
  if (typeof element === 'string' || !isMessage(value)) return [];
  return element.fields.flatMap((field) => {
    const { element: inner } = field;
    if (!field.present || field.type !== 'array' || inner === null) return [];
    return [{ field, entries: listOf(value[field.name]).map((entry) => ({ element: inner, value: entry })) }];
  });
}

function elementsHaveTopicName({ element }: FieldLayout): boolean {
  return element !== null && typeof element !== 'string' && element.fields.some(isTopicName);
}

function isTopicName(field: FieldLayout): boolean {
  return field.present && field.entityType === 'topicName';
}

/** Whether the request contains a topic name or id that satisfies `isTopic`. */
export function mentionsTopic(
  schema: MessageSpec,
  version: number,
  request: object,
  isTopic: (nameOrId: unknown) => boolean,
): boolean {
  const mentions = ({ element, value }: RequestNode): boolean => {
    if (typeof element === 'string' || !isMessage(value)) return false;
    return (
      element.fields.some(
        (field) =>
          (isTopicName(field) || field.name === 'topicId') && listOf(value[field.name]).some(isTopic),
      ) || arraysOf({ element, value }).some(({ entries }) => entries.some(mentions))
    );
  };
  return mentions({ element: layoutOf(schema, version).root, value: request });
}

function defaultOf(field: FieldLayout): unknown {
  if (field.declaredDefault !== undefined) return field.declaredDefault;
  if (field.nullable) return null;
  const { element } = field;
  if (field.type === 'struct' && element !== null && typeof element !== 'string')
    return Object.fromEntries(element.fields.map((inner) => [inner.name, defaultOf(inner)]));
  return DEFAULTS[field.type] ?? 0;
}

const DEFAULTS: Readonly<Partial<Record<FieldLayout['type'], unknown>>> = {
  bool: false,
  wideInt64: 0n,
  string: '',
  uuid: ZERO_UUID,
  bytes: Buffer.alloc(0),
  records: Buffer.alloc(0),
  array: [],
};

function isMessage(value: unknown): value is UntypedMessage {
  return typeof value === 'object' && value !== null;
}

/** Treats a single value as a one-element list and null as an empty list. */
function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return value === null || value === undefined ? [] : [value];
}
