import {
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  randomSalt,
  saltPassword,
  SCRAM_MECHANISMS,
  scramKeys,
  type ScramMechanism,
} from '../../security/sasl/scram.ts';
import type { SecretHash, Secrets } from '../../io/secrets.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { UsageError, wholeNumber } from '../command-options.ts';

const OPTION = '--add-scram';

const MECHANISMS: Readonly<Record<string, ScramMechanism>> = Object.fromEntries(
  SCRAM_MECHANISMS.map((mechanism) => [mechanism.name, mechanism]),
);
const BASE64 = /^(?:[A-Za-z\d+/]{4})*(?:[A-Za-z\d+/]{2}(?:==)?|[A-Za-z\d+/]{3}=?)?$/;
/** Field names allowed inside the brackets. */
const FIELDS = ['name', 'password', 'iterations', 'salt', 'saltedpassword'];

/**
 * Builds the metadata record for a credential in `kafka-storage.sh` syntax, such as
 * `SCRAM-SHA-256=[name=alice,password=secret]`. Defaults to a random salt and 4096 iterations.
 * @throws UsageError; the message never contains the password
 */
export async function scramRecord(secrets: Secrets, text: string): Promise<MetadataRecord> {
  const [, name = '', inner] = /^([^=]*)=\[(.*)\]$/s.exec(text.trim()) ?? [];
  const mechanism = MECHANISMS[name];
  if (inner === undefined || mechanism === undefined)
    throw new UsageError(
      `invalid ${OPTION} value: expected ${Object.keys(MECHANISMS).join(' or ')} followed by ` +
        '=[name=USER,password=PASSWORD]',
    );
  const fields = fieldsOf(inner);
  const user = fields.get('name') ?? '';
  if (user === '') throw new UsageError(`${OPTION} requires name=USER inside the brackets`);
  const iterations = wholeNumber(
    `${OPTION} iteration count for ${user}`,
    fields.get('iterations') ?? String(MIN_ITERATIONS),
    MIN_ITERATIONS,
    MAX_ITERATIONS,
  );
  const salt = bytesOf(fields, 'salt', user) ?? randomSalt(secrets);
  const { id, hash } = mechanism;
  const saltedPassword = await saltedPasswordOf(secrets, fields, { hash, salt, iterations, user });
  return metadataRecord('UserScramCredentialRecord', {
    name: user,
    mechanism: id,
    salt,
    ...scramKeys(secrets, hash, saltedPassword),
    iterations,
  });
}

/** Parses the comma-separated fields inside the brackets. Values may be double-quoted. */
function fieldsOf(inner: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>();
  for (const part of inner.split(',')) {
    const at = part.indexOf('=');
    const key = part.slice(0, Math.max(at, 0)).trim();
    if (!FIELDS.includes(key))
      throw new UsageError(
        `unknown field in ${OPTION}: expected one of ${FIELDS.join('=, ')}= (passwords cannot contain ` +
          'commas)',
      );
    const value = part.slice(at + 1);
    fields.set(key, /^".*"$/s.test(value) ? value.slice(1, -1) : value);
  }
  return fields;
}

async function saltedPasswordOf(
  secrets: Secrets,
  fields: ReadonlyMap<string, string>,
  about: {
    readonly hash: SecretHash;
    readonly salt: Buffer;
    readonly iterations: number;
    readonly user: string;
  },
): Promise<Buffer> {
  const password = fields.get('password');
  if (password === '') throw new UsageError(`${OPTION} password for ${about.user} must not be empty`);
  if (password !== undefined) return await saltPassword(secrets, about.hash, password, about);
  const salted = bytesOf(fields, 'saltedpassword', about.user);
  if (salted === null)
    throw new UsageError(`${OPTION} requires password= or saltedpassword= for ${about.user}`);
  if (!fields.has('salt'))
    throw new UsageError(`${OPTION} requires salt= together with saltedpassword= for ${about.user}`);
  return salted;
}

/** Decodes a base64 field, or returns null if it is absent. */
function bytesOf(fields: ReadonlyMap<string, string>, key: string, user: string): Buffer | null {
  const text = fields.get(key);
  if (text === undefined) return null;
  if (BASE64.test(text)) return Buffer.from(text, 'base64');
  throw new UsageError(`${OPTION} ${key} for ${user} is not valid base64`);
}
