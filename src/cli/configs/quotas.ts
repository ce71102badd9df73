/** Client quota operations, shared by `odradek configs` and `odradek quotas`. */
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { alterClientQuotas, describeClientQuotas, type QuotaEntity } from '../../client/client-quotas.ts';
import { type ConfigChange, ConfigOperation } from '../../client/configs.ts';
import { nearestName } from '../../config/nearest.ts';
import { clientQuotaConfigs, ipQuotaConfigs } from '../../config/tables/client-quota.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { inSession, type Session } from '../session.ts';
import { tableLines } from '../table.ts';

const ENTITY_TYPES = ['user', 'client-id', 'ip'];
const QUOTA_NAMES = Object.keys({ ...clientQuotaConfigs, ...ipQuotaConfigs });
/** Shown in place of an entity name for a default quota. */
const DEFAULT_TEXT = '(default)';

/** Prints the quotas of the entities that match `args`, or all quotas if `args` is empty. */
export async function describeQuotas(
  words: readonly string[],
  flags: ConnectionFlags & { readonly config?: readonly string[] },
): Promise<void> {
  const filter = entityOf(words);
  const keys = flags.config?.flatMap((text) => text.split(',')) ?? null;
  await inSession(flags, async (session) => {
    const found = await describeClientQuotas(session.admin, filter).catch(rethrown);
    const described = found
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
  words: readonly string[],
  flags: ConnectionFlags & { readonly dryRun?: boolean },
  changes: readonly ConfigChange[],
): Promise<void> {
  const entity = entityOf(words);
  const quotas = Object.fromEntries(changes.map((change) => [change.name, quotaOf(entity, change)]));
  const validateOnly = flags.dryRun ?? false;
  await inSession(flags, async (session) => {
    await alterClientQuotas(session.admin, entity, quotas, { validateOnly }).catch(rethrown);
    if (session.json) session.out(JSON.stringify({ entity, altered: !validateOnly }, null, 2));
    else session.out(`${validateOnly ? 'Would update' : 'Updated'} quotas for ${textOf(entity)}.`);
  });
}

/** Removes all quotas of the entity specified by `args`. */
export async function removeAllQuotas(
  words: readonly string[],
  flags: ConnectionFlags & { readonly dryRun?: boolean },
): Promise<void> {
  const entity = entityOf(words);
  const validateOnly = flags.dryRun ?? false;
  await inSession(flags, async (session) => {
    const found = await describeClientQuotas(session.admin, entity, { strict: true }).catch(rethrown);
    const names = Object.keys(found[0]?.quotas ?? {});
    const removed = Object.fromEntries(names.map((name) => [name, null]));
    if (names.length > 0) await alterClientQuotas(session.admin, entity, removed, { validateOnly });
    if (session.json) session.out(JSON.stringify({ entity, removed: validateOnly ? [] : names }, null, 2));
    else if (names.length === 0) session.note(`No quotas are set for ${textOf(entity)}.`);
    else
      session.out(`${validateOnly ? 'Would remove' : 'Removed'} ${names.join(', ')} for ${textOf(entity)}.`);
  });
}

/**
 * Whether an argument names a quota (with or without a value) rather than an entity. Near matches are
 * included so that a typo is reported as an unknown quota.
 */
export function isQuotaWord(word: string): boolean {
  const name = word.split('=', 1)[0] ?? '';
  return !ENTITY_TYPES.includes(name) && (name.includes('_') || nearestName(name, QUOTA_NAMES) !== null);
}

/** Parses arguments such as `user=alice client-id=app`. A type without a name selects the default entity. */
function entityOf(words: readonly string[]): QuotaEntity {
  const entity: Record<string, string | null> = {};
  for (const word of words) {
    const at = word.indexOf('=');
    const type = at < 0 ? word : word.slice(0, at);
    if (!ENTITY_TYPES.includes(type))
      throw new UsageError(`invalid quota entity "${word}": expected user=NAME, client-id=ID or ip=ADDRESS`);
    if (type in entity) throw new UsageError(`entity type ${type} is specified more than once`);
    if (at === word.length - 1)
      throw new UsageError(
        `missing name in "${word}"; add a name, or use "${type}" alone for the default quota`,
      );
    entity[type] = at < 0 ? null : word.slice(at + 1);
  }
  if ('ip' in entity && words.length > 1)
    throw new UsageError('an ip quota cannot be combined with user or client-id; specify ip alone');
  return entity;
}

function textOf(entity: QuotaEntity): string {
  return Object.entries(entity)
    .map(([type, name]) => `${type} ${name ?? DEFAULT_TEXT}`)
    .join(', ');
}

function quotaOf(entity: QuotaEntity, { name, operation, value }: ConfigChange): number | null {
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
  const nameOf = (entity: QuotaEntity, type: string) =>
    type in entity ? (entity[type] ?? DEFAULT_TEXT) : null;
  const rows = described.flatMap(({ entity, quotas }) =>
    quotas.map(([key, value]) => [...types.map((type) => nameOf(entity, type)), key, value]),
  );
  const head = [...types.map((type) => type.replace('-', ' ').toUpperCase()), 'QUOTA', 'VALUE'];
  for (const line of tableLines(head, rows)) session.out(line);
}

function rethrown(error: unknown): never {
  if (!(error instanceof ClientError) || error.reason !== 'VERSION_UNSUPPORTED') throw error;
  throw new ClientError('VERSION_UNSUPPORTED', 'this broker does not support client quotas', {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
  });
}
