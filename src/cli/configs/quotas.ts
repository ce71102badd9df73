/** Client quota operations, shared by `odradek configs` and `odradek quotas`. */
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  alterClientQuotas,
  describeClientQuotas,
  type QuotaEntity,
} from '../../client/admin/client-quotas.ts';
import { type ConfigChange, ConfigOperation } from '../../client/admin/configs.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { clientQuotaConfigs, ipQuotaConfigs } from '../../config/tables/client-quota.ts';
import { quotaProblems } from '../../security/unmatchable.ts';
import { type ConnectionFlags, type ForceFlags, refuseUnlessForced, UsageError } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';
import { formatTable } from '../output/table.ts';

const ENTITY_TYPES = ['user', 'client-id', 'ip'];
const QUOTA_NAMES = Object.keys({ ...clientQuotaConfigs, ...ipQuotaConfigs });
/** Shown in place of an entity name for a default quota. */
const DEFAULT_ENTITY_LABEL = '(default)';

/** Prints the quotas of the entities that match `args`, or all quotas if `args` is empty. */
export async function describeQuotas(
  args: readonly string[],
  flags: ConnectionFlags & { readonly config?: readonly string[] },
): Promise<void> {
  const filter = parseEntity(args);
  const keys = flags.config?.flatMap((text) => text.split(',')) ?? null;
  await withSession(flags, async (session) => {
    const entries = await describeClientQuotas(session.admin, filter).catch(translateUnsupportedError);
    const described = entries
      .map(({ entity, quotas }) => ({
        entity,
        quotas: Object.entries(quotas).filter(([key]) => keys === null || keys.includes(key)),
      }))
      .filter(({ quotas }) => quotas.length > 0);
    if (session.json) {
      const rows = described.map(({ entity, quotas }) => ({ entity, quotas: Object.fromEntries(quotas) }));
      session.out(JSON.stringify(rows, null, 2));
    } else if (described.length === 0) session.note('No quotas found.');
    else printQuotas(session, described);
  });
}

/** Alters the quotas of the entity specified by `args`. */
export async function alterQuotas(
  args: readonly string[],
  flags: ConnectionFlags & ForceFlags & { readonly dryRun?: boolean },
  changes: readonly ConfigChange[],
): Promise<void> {
  const entity = parseEntity(args);
  const quotas = Object.fromEntries(changes.map((change) => [change.name, parseQuotaValue(entity, change)]));
  if (Object.values(quotas).some((value) => value !== null)) refuseUnlessForced(quotaProblems(entity), flags);
  const validateOnly = flags.dryRun ?? false;
  await withSession(flags, async (session) => {
    await alterClientQuotas(session.admin, entity, quotas, { validateOnly }).catch(translateUnsupportedError);
    if (session.json) session.out(JSON.stringify({ entity, altered: !validateOnly }, null, 2));
    else session.out(`${validateOnly ? 'Would update' : 'Updated'} quotas for ${formatEntity(entity)}.`);
  });
}

/** Removes all quotas of the entity specified by `args`. */
export async function removeAllQuotas(
  args: readonly string[],
  flags: ConnectionFlags & { readonly dryRun?: boolean },
): Promise<void> {
  const entity = parseEntity(args);
  const validateOnly = flags.dryRun ?? false;
  await withSession(flags, async (session) => {
    const entries = await describeClientQuotas(session.admin, entity, { strict: true }).catch(
      translateUnsupportedError,
    );
    const names = Object.keys(entries[0]?.quotas ?? {});
    const removed = Object.fromEntries(names.map((name) => [name, null]));
    if (names.length > 0) await alterClientQuotas(session.admin, entity, removed, { validateOnly });
    if (session.json) session.out(JSON.stringify({ entity, removed: validateOnly ? [] : names }, null, 2));
    else if (names.length === 0) session.note(`No quotas are set for ${formatEntity(entity)}.`);
    else
      session.out(
        `${validateOnly ? 'Would remove' : 'Removed'} ${names.join(', ')} for ${formatEntity(entity)}.`,
      );
  });
}

/**
 * Whether an argument names a quota (with or without a value) rather than an entity. Near matches are
 * included so that a typo is reported as an unknown quota.
 */
export function isQuotaArgument(arg: string): boolean {
  const name = arg.split('=', 1)[0] ?? '';
  // Quota names contain an underscore; entity types do not.
  return !ENTITY_TYPES.includes(name) && (name.includes('_') || nearestName(name, QUOTA_NAMES) !== null);
}

/** Parses arguments such as `user=alice client-id=app`. A type without a name selects the default entity. */
function parseEntity(args: readonly string[]): QuotaEntity {
  const entity: Record<string, string | null> = {};
  for (const arg of args) {
    const separator = arg.indexOf('=');
    const type = separator < 0 ? arg : arg.slice(0, separator);
    if (!ENTITY_TYPES.includes(type))
      throw new UsageError(`invalid quota entity "${arg}": expected user=NAME, client-id=ID or ip=ADDRESS`);
    if (type in entity) throw new UsageError(`entity type ${type} is specified more than once`);
    if (separator === arg.length - 1)
      throw new UsageError(
        `missing name in "${arg}"; add a name, or use "${type}" alone for the default quota`,
      );
    entity[type] = separator < 0 ? null : arg.slice(separator + 1);
  }
  if ('ip' in entity && args.length > 1)
    throw new UsageError('an ip quota cannot be combined with user or client-id; specify ip alone');
  return entity;
}

function formatEntity(entity: QuotaEntity): string {
  return Object.entries(entity)
    .map(([type, name]) => `${type} ${name ?? DEFAULT_ENTITY_LABEL}`)
    .join(', ');
}

/** Returns the quota's new value, or null to remove the quota. */
export function parseQuotaValue(
  entity: QuotaEntity,
  { name, operation, value }: ConfigChange,
): number | null {
  const known = Object.keys('ip' in entity ? ipQuotaConfigs : clientQuotaConfigs);
  if (!known.includes(name)) {
    const nearest = nearestName(name, known);
    throw new UsageError(
      nearest === null
        ? `unknown quota ${name}; expected one of ${known.join(', ')}`
        : `unknown quota ${name} (did you mean ${nearest}?)`,
    );
  }
  if (operation === ConfigOperation.DELETE) return null;
  if (operation !== ConfigOperation.SET)
    throw new UsageError(
      `cannot append to or subtract from quota ${name} because it is not a list; set it with --config`,
    );
  const number = Number(value);
  if (value !== null && /^\d+(\.\d+)?$/.test(value) && Number.isFinite(number) && number > 0) return number;
  throw new UsageError(`invalid value "${value}" for quota ${name}: expected a positive number`);
}

function printQuotas(
  session: Session,
  described: readonly { readonly entity: QuotaEntity; readonly quotas: readonly [string, number][] }[],
): void {
  const types = ENTITY_TYPES.filter((type) => described.some(({ entity }) => type in entity));
  const entityName = (entity: QuotaEntity, type: string) =>
    type in entity ? (entity[type] ?? DEFAULT_ENTITY_LABEL) : null;
  const rows = described.flatMap(({ entity, quotas }) =>
    quotas.map(([key, value]) => [...types.map((type) => entityName(entity, type)), key, value]),
  );
  const header = [...types.map((type) => type.replace('-', ' ').toUpperCase()), 'QUOTA', 'VALUE'];
  for (const line of formatTable(header, rows)) session.out(line);
}

function translateUnsupportedError(error: unknown): never {
  if (!(error instanceof ClientError) || error.reason !== 'VERSION_UNSUPPORTED') throw error;
  throw new ClientError('VERSION_UNSUPPORTED', 'this broker does not support client quotas', {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
  });
}
