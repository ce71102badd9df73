/** The subcommands of `odradek schemas` that register, check and delete schemas and change settings. */
import { BrokerError } from '../../base/broker-error.ts';
import { printable } from '../../base/printable.ts';
import {
  COMPATIBILITY_LEVELS,
  type EffectiveSetting,
  REGISTRY_MODES,
  unlessNotFound,
} from '../../schema/registry-client.ts';
import { type ConfirmationFlags, parseInteger, UsageError } from '../command-options.ts';
import { pluralize } from '../../base/units.ts';
import { confirm } from '../session.ts';
import type { RegistryFlags } from './registry-options.ts';
import { type RegistrySession, withRegistry } from './registry-session.ts';
import { parseName, parseVersion, readSchema, type SchemaFileFlags } from './schema-file.ts';

const MAX_MESSAGE_LENGTH = 1000;

interface SchemaFlags extends RegistryFlags, SchemaFileFlags {
  readonly normalize?: boolean;
}

interface SettingFlags extends RegistryFlags {
  readonly set?: string;
  readonly reset?: boolean;
  readonly force?: boolean;
}

export async function registerSchema(
  subject: string,
  file: string | undefined,
  flags: SchemaFlags & { readonly id?: string; readonly schemaVersion?: string; readonly force?: boolean },
): Promise<void> {
  const normalize = flags.normalize ?? false;
  const assigned = {
    ...(flags.id === undefined ? {} : { id: parseInteger('--id', flags.id, 1) }),
    ...(flags.schemaVersion === undefined
      ? {}
      : { version: parseInteger('--schema-version', flags.schemaVersion, 1) }),
  };
  const schema = await readSchema(file ?? '-', flags);
  await withRegistry(flags, null, async (session) => {
    const { registry } = session;
    const before = (await unlessNotFound(registry.versions(subject))) ?? [];
    const id = await registry.register(subject, schema, {
      normalize,
      force: flags.force ?? false,
      ...assigned,
    });
    const { version } = await registry.lookUp(subject, schema, { normalize });
    const created = !before.includes(version);
    const outcome = created ? 'Registered' : 'Already registered as';
    session.print({ subject, version, id, schemaType: schema.schemaType, created }, [
      `${outcome} version ${version} of ${subject} with ID ${id}.`,
    ]);
  });
}

export async function checkSchema(
  subject: string,
  file: string | undefined,
  flags: SchemaFlags & { readonly against?: string },
): Promise<void> {
  const options = {
    normalize: flags.normalize ?? false,
    ...(flags.against === undefined ? {} : { version: parseVersion('--against', flags.against) }),
  };
  const schema = await readSchema(file ?? '-', flags);
  await withRegistry(flags, subject, async (session) => {
    const { registry } = session;
    const { isCompatible, messages } = await registry.checkCompatibility(subject, schema, options);
    // A misspelled subject would otherwise pass silently.
    if ((await unlessNotFound(registry.versions(subject))) === null)
      session.note(`${subject} has no versions, so every valid schema is compatible.`);
    const lines = isCompatible
      ? [`The schema is compatible with ${subject}.`]
      : messages.map((message) => printable(message, MAX_MESSAGE_LENGTH));
    session.print({ subject, compatible: isCompatible, messages }, lines);
    if (!isCompatible)
      throw new BrokerError('SCHEMA_INCOMPATIBLE', `the schema is incompatible with ${subject}`);
  });
}

export async function deleteSchema(
  subject: string,
  versionArg: string | undefined,
  flags: RegistryFlags & ConfirmationFlags & { readonly permanent?: boolean },
): Promise<void> {
  const version = versionArg === undefined ? null : parseVersion('version', versionArg);
  const permanent = flags.permanent ?? false;
  const target = version === null ? `all versions of ${subject}` : `version ${version} of ${subject}`;
  const question = permanent
    ? `Permanently delete ${target}, which can make records undecodable`
    : `Soft-delete ${target}`;
  if (!(await confirm(flags, question))) return;
  await withRegistry(flags, subject, async (session) => {
    const versions =
      version === null
        ? await session.registry.deleteSubject(subject, { permanent })
        : [await session.registry.deleteVersion(subject, version, { permanent })];
    const deleted = version === null ? pluralize(versions.length, 'version') : `version ${versions.join()}`;
    session.print({ subject, versions, permanent }, [
      `${permanent ? 'Permanently deleted' : 'Soft-deleted'} ${deleted} of ${subject}.`,
    ]);
  });
}

export async function showOrSetCompatibility(
  subjectArg: string | undefined,
  flags: SettingFlags,
): Promise<void> {
  const subject = settingSubject(subjectArg, flags);
  const level = flags.set === undefined ? null : parseName('--set', flags.set, COMPATIBILITY_LEVELS);
  await withRegistry(flags, subject, async (session) => {
    const { registry } = session;
    if (level !== null) await registry.setCompatibility(subject, level);
    if (flags.reset === true && subject !== null) await unlessNotFound(registry.deleteCompatibility(subject));
    printSetting(session, 'compatibility', subject, await registry.compatibility(subject));
  });
}

export async function showOrSetMode(subjectArg: string | undefined, flags: SettingFlags): Promise<void> {
  const subject = settingSubject(subjectArg, flags);
  const mode = flags.set === undefined ? null : parseName('--set', flags.set, REGISTRY_MODES);
  await withRegistry(flags, subject, async (session) => {
    const { registry } = session;
    if (mode !== null) await registry.setMode(subject, mode, { force: flags.force ?? false });
    if (flags.reset === true && subject !== null) await unlessNotFound(registry.deleteMode(subject));
    printSetting(session, 'mode', subject, await registry.mode(subject));
  });
}

function settingSubject(subject: string | undefined, { reset }: SettingFlags): string | null {
  if (subject === undefined && reset === true) throw new UsageError('--reset requires a subject');
  return subject ?? null;
}

function printSetting(
  session: RegistrySession,
  name: string,
  subject: string | null,
  { value, isInherited }: EffectiveSetting<string>,
): void {
  const title = subject === null ? `The global ${name}` : `The ${name} of ${subject}`;
  session.print({ subject, [name]: value, inherited: isInherited }, [
    `${title} is ${value}${isInherited ? ' (inherited)' : ''}.`,
  ]);
}
