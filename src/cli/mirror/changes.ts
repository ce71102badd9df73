/** Implements `odradek mirror create`, `alter`, `pause`, `resume` and `delete`. */
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { pluralize } from '../../base/units.ts';
import { changeMirror, describeMirrors, pendingLosses } from '../../client/admin/mirror-admin.ts';
import { requireNoneAdded, requireUnchanged } from '../../client/admin/previewed.ts';
import { ClientError } from '../../client/client-error.ts';
import { configError } from '../../config/settings.ts';
import { checkSecrets } from '../../config/mirror/mirror-secrets.ts';
import { parseMirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { someNames } from '../../mirroring/catalog/problems.ts';
import type { AcceptedLoss, OperatorCommand } from '../../protocol/mirrors/mirror-commands.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import {
  type ConfirmationFlags,
  type ConnectionFlags,
  type ForceFlags,
  refuseUnlessForced,
  UsageError,
} from '../command-options.ts';
import { type Ask, confirm, type Session, withSession } from '../session.ts';
import { isCutOver } from './health.ts';
import {
  describeMirror,
  parseTopics,
  selectTopics,
  type TopicFlags,
  unverifiedTopics,
} from './mirror-session.ts';
import { formatRange, printLines } from './output.ts';
import { hasSource, type SettingFlags, settingsFromFlags } from './settings.ts';

/** These parts of a client's file apply only on this machine. Brokers use their own config providers. */
const LOCAL_PROPERTY = /^(config\.providers|schema\.registry\.|basic\.auth\.)/;

export async function createMirror(mirror: string, flags: ConnectionFlags & SettingFlags): Promise<void> {
  const settings = storedSettings(flags);
  if (!hasSource(settings))
    throw new UsageError('--source is required; --bootstrap-server is the destination');
  const { source } = parseMirrorSettings(settings);
  await withSession(flags, async (session) => {
    // The controller checks this too, but only after a broker has reached the source, which may be gone.
    const existing = (await describeMirrors(session.admin, null)).find(({ name }) => name === mirror);
    if (existing !== undefined && isCutOver(existing.topics))
      throw new BrokerError(
        'MIRROR_IN_USE',
        `mirror ${mirror} already exists and no longer copies its topics; delete it first`,
      );
    // The broker pins the cluster ID, because this machine may lack the secrets or a route to the source.
    await apply(
      session,
      { type: 'create', mirror, sourceClusterId: flags.backup ?? '', settings },
      existing === undefined
        ? `Created mirror ${mirror} of ${source.location}.`
        : `Mirror ${mirror} already exists with these settings.`,
    );
  });
}

export async function alterMirror(
  mirror: string,
  flags: ConnectionFlags & SettingFlags & { readonly unset?: string },
): Promise<void> {
  const removed = flags.unset?.split(',').map((name) => name.trim()) ?? [];
  const settings: Record<string, string | null> = storedSettings(flags);
  for (const name of new Set(removed)) {
    if (name in settings) throw new UsageError(`${name} is both set and unset`);
    settings[name] = null;
  }
  if (Object.keys(settings).length === 0)
    throw new UsageError('nothing to alter; specify a setting or --unset');
  await withSession(flags, async (session) => {
    const current = (await describeMirror(session, mirror)).settings;
    const unknown = removed.find((name) => !(name in current));
    if (unknown !== undefined)
      throw new UsageError(
        `cannot unset ${unknown}; mirror ${mirror} sets ${Object.keys(current).join(', ')}`,
      );
    await apply(session, { type: 'alter', mirror, settings }, `Altered mirror ${mirror}.`);
  });
}

export async function pauseMirror(mirror: string, flags: TopicFlags): Promise<void> {
  const topics = parseTopics(flags);
  await withSession(flags, (session) =>
    apply(session, { type: 'pause', mirror, topics }, `Paused ${subjectOf(mirror, topics)}.`),
  );
}

export async function resumeMirror(
  mirror: string,
  flags: TopicFlags & ConfirmationFlags & { readonly acceptLoss?: boolean },
): Promise<void> {
  const topics = parseTopics(flags);
  await withSession(flags, async (session) => {
    const described = await describeMirror(session, mirror);
    const losses = pendingLosses(selectTopics(described, topics));
    const acceptsLoss = flags.acceptLoss === true && losses.length > 0;
    printLines(session.note, losses.map(formatLoss));
    if (losses.some(({ cause }) => cause === 'records-expired'))
      session.note(
        'Unless retention is local, accepting also deletes copied records that the source has deleted.',
      );
    if (acceptsLoss && !(await confirm(flags, `Accept the loss in ${pluralize(losses.length, 'partition')}`)))
      return;
    if (!acceptsLoss && losses.length > 0)
      session.note('Without --accept-loss, these partitions stop again if the cause remains.');
    if (described.isPaused && topics !== null)
      session.note('The mirror itself stays paused; resume it without --topic.');
    await apply(
      session,
      { type: 'resume', mirror, topics, acceptedLosses: acceptsLoss ? losses : [] },
      `Resumed ${subjectOf(mirror, topics)}.`,
    );
    if (!acceptsLoss) return;
    const shown = new Set(losses.map(formatLoss));
    const current = pendingLosses(selectTopics(await describeMirror(session, mirror), topics));
    const added = current.map(formatLoss).filter((line) => !shown.has(line));
    printLines(
      session.note,
      added.map((line) => `Stopped meanwhile, and not accepted: ${line}`),
    );
  });
}

function formatLoss(loss: AcceptedLoss): string {
  return `${loss.topic}-${loss.partition}: ${formatRange(loss)} (${loss.cause})`;
}

interface DeletionFlags extends ForceFlags {
  readonly deleteTopics?: boolean;
}

export function deleteMirror(
  mirror: string,
  flags: ConnectionFlags & ConfirmationFlags & DeletionFlags,
): Promise<void> {
  return withSession(flags, (session) =>
    executeDeletion(session, mirror, flags, (question) => confirm(flags, question)),
  );
}

export async function executeDeletion(
  session: Session,
  mirror: string,
  flags: DeletionFlags,
  ask: Ask,
): Promise<void> {
  const readOnly = await checkDeletion(session, mirror, flags);
  const subject = `mirror ${mirror}${readOnly.length > 0 ? ` and ${listReadOnly(readOnly)}` : ''}`;
  if (!(await ask(`Delete ${subject}`))) return;
  const current = await checkDeletion(session, mirror, flags);
  requireNoneAdded('read-only topic', readOnly, current);
  requireUnchanged('The number of read-only topics', readOnly.length, current.length);
  const deletesTopics = flags.deleteTopics ?? false;
  await apply(session, { type: 'delete', mirror, deletesTopics }, `Deleted ${subject}.`);
}

/** Returns the topics that would be deleted with the mirror. */
async function checkDeletion(session: Session, mirror: string, flags: DeletionFlags): Promise<string[]> {
  const { topics } = await describeMirror(session, mirror);
  const readOnly = topics.filter(({ phase }) => !isWritablePhase(phase)).map(({ name }) => name);
  if (readOnly.length > 0 && flags.deleteTopics !== true)
    throw new BrokerError(
      'MIRROR_IN_USE',
      `mirror ${mirror} has ${listReadOnly(readOnly)}; run promote or failover first, or use --delete-topics`,
    );
  const unverified = unverifiedTopics(topics.filter(({ phase }) => isWritablePhase(phase)));
  if (unverified.length > 0) {
    const reason =
      `${someNames(unverified)} may lack tombstones, and cannot be verified without the mirror. ` +
      `Run "odradek mirror verify ${mirror}" first.`;
    refuseUnlessForced([reason], flags);
  }
  return readOnly;
}

function listReadOnly(topics: readonly string[]): string {
  return `${pluralize(topics.length, 'read-only topic')} (${someNames(topics)})`;
}

function storedSettings(flags: SettingFlags): Record<string, string> {
  const entries = Object.entries(settingsFromFlags(flags));
  const settings = Object.fromEntries(entries.filter(([name]) => !LOCAL_PROPERTY.test(name)));
  checkSecrets(settings);
  return settings;
}

async function apply(session: Session, command: OperatorCommand, message: string): Promise<void> {
  await changeMirror(session.admin, command).catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.errorCode !== ErrorCode.INVALID_CONFIG) throw error;
    // A broker's instructions span several lines, and only a config error is printed that way.
    const lines = error.message.split('\n');
    throw lines.length > 1 ? configError(lines) : error;
  });
  session.out(
    session.json ? JSON.stringify({ mirror: command.mirror, action: command.type }, null, 2) : message,
  );
}

function subjectOf(mirror: string, topics: readonly string[] | null): string {
  return `${topics === null ? '' : `${someNames(topics)} of `}mirror ${mirror}`;
}
