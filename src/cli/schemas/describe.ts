/** The subcommands of `odradek schemas` that only read. */
import { printable } from '../../base/printable.ts';
import { writeBytes } from '../../io/process/output.ts';
import { MAX_SCHEMA_BYTES } from '../../schema/format.ts';
import { type RegisteredSchema, unlessNotFound } from '../../schema/registry-client.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import type { RegistryFlags } from './registry-options.ts';
import { withRegistry } from './registry-session.ts';
import { parseVersion } from './schema-file.ts';

interface ReadFlags extends RegistryFlags {
  readonly deleted?: boolean;
}

export async function listSubjects(flags: ReadFlags & { readonly prefix?: string }): Promise<void> {
  const filter = {
    deleted: flags.deleted ?? false,
    ...(flags.prefix === undefined ? {} : { subjectPrefix: flags.prefix }),
  };
  await withRegistry(flags, null, async (session) => {
    const { registry } = session;
    const listed = await registry.schemas({ ...filter, latestOnly: true });
    const latest = new Map(listed.map((schema) => [schema.subject, schema]));
    const rows = [];
    for (const subject of (await registry.subjects(filter)).sort()) {
      // The registry caps the length of the bulk listing.
      const schema =
        latest.get(subject) ?? (await unlessNotFound(registry.version(subject, 'latest', filter)));
      if (schema !== null) rows.push(summaryOf(schema));
    }
    if (rows.length === 0) session.note('No subjects found.');
    const cells = rows.map(({ subject, schemaType, version, id }) => [subject, schemaType, version, id]);
    session.print(rows, rows.length === 0 ? [] : formatTable(['SUBJECT', 'TYPE', 'VERSION', 'ID'], cells));
  });
}

export async function listVersions(subject: string, flags: ReadFlags): Promise<void> {
  const deleted = flags.deleted ?? false;
  await withRegistry(flags, subject, async (session) => {
    const { registry } = session;
    const versions = await registry.versions(subject, { deleted });
    const live = new Set(deleted ? await unlessNotFound(registry.versions(subject)) : versions);
    const rows = [];
    for (const version of versions)
      rows.push({
        ...summaryOf(await registry.version(subject, version, { deleted })),
        deleted: !live.has(version),
      });
    const cells = rows.map((row) => [
      row.version,
      row.id,
      row.schemaType,
      row.deleted ? 'deleted' : 'active',
    ]);
    session.print(rows, formatTable(['VERSION', 'ID', 'TYPE', 'STATE'], cells));
  });
}

export async function describeSubject(
  subject: string,
  versionArg: string | undefined,
  flags: ReadFlags,
): Promise<void> {
  const version = parseVersion('version', versionArg ?? 'latest');
  const options = { deleted: flags.deleted ?? false };
  await withRegistry(flags, subject, async (session) => {
    const { registry } = session;
    const schema = await registry.version(subject, version, options);
    const versions = await registry.versions(subject, options);
    const compatibility = (await registry.compatibility(subject)).value;
    const mode = (await registry.mode(subject)).value;
    const rows = [
      ['id', String(schema.id)],
      ['type', schema.schemaType],
      ['versions', versions.join(', ')],
      ['compatibility', compatibility],
      ['mode', mode],
      ...schema.references.map((each) => ['reference', `${each.name}=${each.subject}:${each.version}`]),
    ];
    session.print({ ...schema, versions, compatibility, mode }, [
      `${subject}  version ${schema.version}`,
      // The table is used only for alignment, so drop its empty header.
      ...formatTable(['', ''], rows)
        .slice(1)
        .map((line) => `  ${line}`),
      '',
      ...schema.schema
        .trimEnd()
        .split('\n')
        .map((line) => printable(line, MAX_SCHEMA_BYTES)),
    ]);
  });
}

export async function getSchema(
  subject: string | undefined,
  versionArg: string | undefined,
  flags: ReadFlags & { readonly id?: string },
): Promise<void> {
  if ((subject === undefined) === (flags.id === undefined))
    throw new UsageError('specify either a subject or --id');
  const id = parseInteger('--id', flags.id ?? '0');
  const version = parseVersion('version', versionArg ?? 'latest');
  await withRegistry(flags, subject ?? null, async (session) => {
    const { registry } = session;
    const schema =
      subject === undefined
        ? { id, ...(await registry.schemaById(id)) }
        : await registry.version(subject, version, { deleted: flags.deleted ?? false });
    // The text must stay exact when it is redirected to a file.
    if (flags.json === true) session.print(schema, []);
    else await writeBytes(Buffer.from(`${schema.schema.trimEnd()}\n`), new AbortController().signal);
  });
}

function summaryOf({
  subject,
  version,
  id,
  schemaType,
}: RegisteredSchema): Omit<RegisteredSchema, 'schema' | 'references'> {
  return { subject, version, id, schemaType };
}
