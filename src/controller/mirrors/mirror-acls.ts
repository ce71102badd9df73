/** A mirror records the IDs of the ACLs that it creates, so that it never removes an operator's. */
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import { randomUuid } from '../../base/uuid.ts';
import { type Acl, PatternType } from '../../metadata/acls/acl-index.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { mirrorEntries, mirrorTopicState } from '../../metadata/mirrors/mirror-records.ts';
import type { CommandOf } from '../../protocol/mirrors/mirror-commands.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import type { ControllerContext } from '../controller-context.ts';
import { apiError } from '../controller-request.ts';
import { aclKey, validateCreation, validateHost } from '../security/acls.ts';
import { ITEMS_PER_STEP, nextPart, type Outcome, type RecordGroup, stateRecord } from './mirror-changes.ts';

/** Takes the place of a topic in the resource name, and is not a valid topic name. */
const OWNED_ACLS = '(acls)';
const DENY = 2;
const TOPIC_RESOURCE_TYPE = 2;

type Selection = ReadonlyMap<string, Omit<Acl, 'id'>>;

/** One invalid ACL fails the command, because omitting a DENY would grant access. */
export function* setAcls(
  context: ControllerContext,
  { mirror, acls }: CommandOf<'set-acls'>,
): Steps<Outcome> {
  const selection = new Map<string, Omit<Acl, 'id'>>();
  for (const [i, creation] of acls.entries()) {
    const problem =
      validateCreation(creation) ??
      validateHost(creation.host, context.state.image.features.metadataVersion)?.errorMessage ??
      null;
    if (problem !== null)
      return apiError(ErrorCode.INVALID_REQUEST, `Cannot copy an ACL of ${creation.principal}: ${problem}`);
    const { resourcePatternType: patternType, ...rest } = creation;
    const acl = { ...rest, patternType };
    selection.set(aclKey(acl), acl);
    if ((i + 1) % ITEMS_PER_STEP === 0) yield;
  }
  return yield* nextPart(aclChanges(context, mirror, selection));
}

/** A new DENY precedes, and a removed DENY follows, all changes to ALLOW entries. */
function* aclChanges(
  { state, random }: ControllerContext,
  mirror: string,
  selection: Selection,
): IterableIterator<RecordGroup> {
  const { configs, acls } = state.image;
  const path: [string, string] = [mirror, OWNED_ACLS];
  // Locking clients out of the old copy of a topic must not lock them out of the new one.
  const isCutOver = ({ resourceType, patternType, resourceName }: Omit<Acl, 'id'>): boolean =>
    resourceType === TOPIC_RESOURCE_TYPE &&
    patternType === PatternType.LITERAL &&
    isWritablePhase(mirrorTopicState(configs, mirror, resourceName)?.phase ?? 'mirroring');
  for (const isDeny of [true, false]) {
    for (const acl of selection.values()) {
      const isNew = (acl.permissionType === DENY) === isDeny && !acls.index.has(acl) && !isCutOver(acl);
      const id = isNew ? randomUuid(random) : null;
      yield id === null
        ? []
        : [metadataRecord('AccessControlEntryRecord', { ...acl, id }), stateRecord(path, id, {})];
    }
  }
  for (const isDeny of [false, true]) {
    for (const id of mirrorEntries(configs, ...path).keys()) {
      const acl = acls.records.get(id)?.value;
      if ((acl?.permissionType === DENY) !== isDeny) yield [];
      else if (acl === undefined) yield [stateRecord(path, id, null)];
      else if (selection.has(aclKey(acl)) || isCutOver(acl)) yield [];
      else yield [metadataRecord('RemoveAccessControlEntryRecord', { id }), stateRecord(path, id, null)];
    }
  }
}
