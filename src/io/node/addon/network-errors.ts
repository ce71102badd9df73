/** Turns the reactor's error codes into text for logs and error messages. */
import type { CloseReason } from '../../network.ts';
import type { Connection } from './connection.ts';
import { errorName } from './system-error.ts';

const STALLED_DETAIL =
  'the peer stalled in the middle of a frame while other connections were waiting for memory';

/**
 * Returns the `detail` for `onClose`. `value` is the frame size for `frame-size`; otherwise it is an errno, a
 * negated OpenSSL error code, or 0.
 */
export function closeDetail(reason: CloseReason, value: number, { limits, tls }: Connection): string {
  if (reason === 'frame-size')
    return `frame size ${value} is outside the allowed range of 0 to ${limits.maxFrameBytes} bytes`;
  if (reason === 'frame-timeout') return STALLED_DETAIL;
  if (value < 0 && tls !== null) return tls.describeError(-value);
  if (value !== 0) return errorName(value);
  return reason === 'range'
    ? 'the segment was truncated, or the client took too long to read the response'
    : '';
}

/** @param limit the process's open file limit */
export function describeAcceptError(errno: number, limit: number): string {
  const code = errorName(errno);
  return code === 'EMFILE' ? `${code}, the open file limit is ${limit}` : code;
}

export function describeListenError(errno: number): string {
  const code = errorName(errno);
  if (code === 'EADDRINUSE') return `${code}, the address is already in use`;
  if (code === 'EACCES') return `${code}, ports below 1024 require privileges`;
  if (code === 'EADDRNOTAVAIL') return `${code}, the address is not assigned to this host`;
  if (code === 'ENXIO') return 'the host name cannot be resolved';
  return code;
}
