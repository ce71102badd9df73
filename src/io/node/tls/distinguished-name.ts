import { derAt, derChildren, DerTag, type DerValue, objectId } from './der.ts';

/** Attributes that have a name in RFC 2253; others are written as their object identifier. */
const NAMES: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
]);

/**
 * The subject of a certificate in DER as Java writes it (`X500Principal.getName()`), so that access rights
 * for `User:CN=…` mean the same clients as in Apache Kafka. @throws Error for what is no certificate
 */
export function subjectOf(certificate: Buffer): string {
  const [body] = derChildren(certificate, derAt(certificate, 0));
  if (body === undefined) throw new Error('a certificate has no content');
  const fields = derChildren(certificate, body);
  // [version], serial number, algorithm, issuer, validity, subject
  const subject = fields[fields[0]?.tag === DerTag.CONTEXT_0 ? 5 : 4];
  if (subject === undefined) throw new Error('a certificate has no subject');
  return derChildren(certificate, subject)
    .toReversed()
    .map((relative) =>
      derChildren(certificate, relative)
        .map((attribute) => attributeText(certificate, attribute))
        .join('+'),
    )
    .join(',');
}

function attributeText(bytes: Buffer, attribute: DerValue): string {
  const [type, value] = derChildren(bytes, attribute);
  if (type === undefined || value === undefined) throw new Error('an attribute of a subject is not whole');
  const id = objectId(bytes, type);
  const name = NAMES.get(id);
  const text = name === undefined ? null : stringOf(bytes, value);
  if (text === null) return `${name ?? id}=#${bytes.toString('hex', value.start, value.end)}`;
  return `${name}=${escaped(text)}`;
}

function stringOf(bytes: Buffer, { tag, contentStart, end }: DerValue): string | null {
  const content = bytes.subarray(contentStart, end);
  switch (tag) {
    case DerTag.UTF8_STRING:
      return content.toString('utf8');
    case DerTag.PRINTABLE_STRING:
    case DerTag.IA5_STRING:
    case DerTag.T61_STRING:
    case DerTag.GENERAL_STRING:
      return content.toString('latin1');
    case DerTag.BMP_STRING:
      return Buffer.from(content).swap16().toString('utf16le');
    default:
      return null;
  }
}

/** Space at either end and characters with a meaning get a backslash. */
function escaped(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|[ \r]+$/g, (spaces) => spaces.replace(/[ \r]/g, '\\$&'));
}
