/** IPC messages between the supervisor and its child nodes. */
export const IpcMessage = {
  /** Child to parent: the node is ready to serve clients. */
  READY: 'ready',
  /** Parent to a ready child: leave the cluster before all nodes stop (`Broker.prepareShutdown`). */
  LEAVE: 'leave',
  /** Child to parent: acknowledges `LEAVE`. */
  LEFT: 'left',
  /** Parent to child: shut down. */
  CLOSE: 'close',
} as const;
