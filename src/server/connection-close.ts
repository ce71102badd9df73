import type { ConnectionInfo } from './request-context.ts';

/** Adds a callback for the close of a connection. Callers must add at most one each. */
export function onConnectionClosed(connection: ConnectionInfo, callback: () => void): void {
  const previous = connection.onClosed;
  connection.onClosed = () => {
    previous?.();
    callback();
  };
}
