/** Expensive requests, shared by the gateway's tests, its memory check and its benchmark. */
import { get, type IncomingMessage } from 'node:http';

/** Has no literal by which a search could skip a record, and matches nothing in `wordRecords`. */
export const SLOW_SEARCH = `match=regex&q=${encodeURIComponent(String.raw`(\w+\s){12}\d{9}`)}`;

export function wordRecords(count: number, sizeBytes: number): { readonly records: object[] } {
  const value = ''.padEnd(sizeBytes, 'order 17 shipped to customer 4711 ');
  return { records: Array.from({ length: count }, () => ({ value })) };
}

/** Each record has 120 copies of `header`. */
export function recordsWithHeaders(count: number, header: object): { readonly records: object[] } {
  const record = { value: 'x', headers: Array.from({ length: 120 }, () => header) };
  return { records: Array.from({ length: count }, () => record) };
}

/** About 65 bytes per message. All versions are compatible. */
export function protobufSchema(messageCount: number, version: number): object {
  const messages = Array.from(
    { length: messageCount + version },
    (_, i) => `message M${i} { string name = 1; int64 id = 2; bool ok = 3; }\n`,
  );
  return { schemaType: 'PROTOBUF', schema: `syntax = "proto3";\n${messages.join('')}` };
}

/** Resolves when the headers arrive, and leaves the body unread. */
export function getUnread(
  url: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    get(url, { agent: false, headers }, resolve).on('error', reject);
  });
}
