import {
  type Asn1,
  childAt,
  childrenOf,
  contentOf,
  encodeDer,
  objectId,
  parseDer,
  Tag,
  tagOf,
} from './asn1.ts';

/** Attribute keywords from RFC 2253. Other attributes are written as OIDs. */
const ATTRIBUTE_KEYWORDS: ReadonlyMap<string, string> = new Map([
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
 * Formats the subject of a DER certificate like Java's `X500Principal.getName()`, so that ACLs for
 * `User:CN=…` match the same clients as in Apache Kafka.
 * @throws Error if the input is not a certificate
 */
export function subjectOf(certificate: Buffer): string {
  const body = childAt(parseDer(certificate), 0);
  // The fields are: version (optional), serial number, algorithm, issuer, validity and subject.
  const subject = childAt(body, tagOf(childAt(body, 0)) === Tag.CONTEXT_0 ? 5 : 4);
  return childrenOf(subject)
    .toReversed()
    .map((rdn) => childrenOf(rdn).map(formatAttribute).join('+'))
    .join(',');
}

function formatAttribute(attribute: Asn1): string {
  const id = objectId(childAt(attribute, 0));
  const value = childAt(attribute, 1);
  const name = ATTRIBUTE_KEYWORDS.get(id);
  const text = name === undefined ? null : stringOf(value);
  if (text === null) return `${name ?? id}=#${encodeDer(value).toString('hex')}`;
  return `${name}=${escapeValue(text)}`;
}

function stringOf(value: Asn1): string | null {
  const content = contentOf(value);
  switch (tagOf(value)) {
    case Tag.UTF8_STRING:
      return content.toString('utf8');
    case Tag.PRINTABLE_STRING:
    case Tag.IA5_STRING:
    case Tag.T61_STRING:
    case Tag.GENERAL_STRING:
      return content.toString('latin1');
    case Tag.BMP_STRING:
      return content.swap16().toString('utf16le');
    default:
      return null;
  }
}

/** Escapes special characters and leading or trailing spaces. */
function escapeValue(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|[ \r]+$/g, (spaces) => spaces.replace(/[ \r]/g, '\\$&'));
}
