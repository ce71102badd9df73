import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { apiByKey } from '../../../src/protocol/api-keys.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { encodeRequest, responseBodyStart } from '../../../src/protocol/headers.ts';
import type { AclRequest } from './acl-cases.ts';

/**
 * Sends a request from `localAddress` on a new connection and returns the response, or null if the connection
 * fails or is closed first.
 */
export async function sendRequestFrom(
  port: number,
  localAddress: string,
  request: AclRequest,
): Promise<object | null> {
  const [apiKey, version, body] = request;
  const api = apiByKey(apiKey);
  assert.ok(api !== null);
  const parts = encodeRequest(api, version, 1, 'table', body) as Buffer[];
  const frame = await new Promise<Buffer | null>((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', localAddress });
    let received = Buffer.alloc(0);
    const fail = (): void => reject(new Error(`no ${api.name} response within 60 s`));
    const timer = setTimeout(fail, 60_000);
    const finish = (response: Buffer | null): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(response);
    };
    socket.on('connect', () => socket.write(Buffer.concat(parts)));
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      // A frame starts with its size as an int32.
      if (received.length >= 4 && received.length >= 4 + received.readInt32BE(0))
        finish(received.subarray(4));
    });
    socket.on('error', () => finish(null));
    socket.on('end', () => finish(null));
  });
  if (frame === null) return null;
  const start = responseBodyStart(api, version, frame, 0, frame.length);
  return codecOf(api.response, version).decode(frame, start, frame.length);
}
