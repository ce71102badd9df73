/** Supervises the child processes of a local development cluster. */
import type { Logger } from '../../base/logger.ts';
import type { ExitStatus } from '../../io/process/child-program.ts';
import { type TerminationSignal, SIGNAL_NUMBERS } from '../../io/process/process.ts';
import { EXIT_FAILURE, EXIT_SIGNAL_BASE } from '../exit-codes.ts';
import { DUPLICATE_SIGNAL_WINDOW_MS } from '../start/serve.ts';
import { IpcMessage } from './ipc-messages.ts';

/** Handle to a node's child process. */
export interface NodeProcess {
  readonly pid: number;
  send(message: string): void;
  kill(): void;
}

export interface NodeSpec {
  readonly nodeId: number;
  /** Command line that starts this node without the supervisor. */
  readonly command: string;
}

/** Callbacks for a child process. */
export interface NodeEvents {
  readonly onMessage: (message: string) => void;
  readonly onExit: (exitStatus: ExitStatus) => void;
}

/** Process-level operations that the supervisor depends on. */
export interface SupervisorSystem {
  readonly startNode: (node: NodeSpec, events: NodeEvents) => NodeProcess;
  readonly onTerminationSignal: (handler: (signal: TerminationSignal) => void) => void;
  readonly exit: (code: number) => void;
  /** Time since this process started. */
  readonly uptimeMs: () => number;
  /** Called once, when all nodes are ready to serve clients. If it returns false, the nodes are stopped. */
  readonly initialize: () => Promise<boolean>;
  /** Called after `initialize` has succeeded. */
  readonly onReady: () => void;
}

interface SupervisedNode {
  readonly node: NodeSpec;
  readonly nodeProcess: NodeProcess;
  state: 'starting' | 'ready' | 'exited';
  /** Called when the node has left the cluster or its process has exited. */
  onLeft: () => void;
}

/**
 * Starts the nodes and ties their lifetime to this process. The first SIGINT, SIGTERM or SIGHUP shuts them
 * down gracefully and a second one kills them. If any node fails to start, all are stopped. After startup,
 * the remaining nodes keep running when one exits, and the supervisor exits with the last node.
 */
export class NodeSupervisor {
  readonly #logger: Logger;
  readonly #system: SupervisorSystem;
  readonly #children: SupervisedNode[] = [];
  #isReady = false;
  /** Null until shutdown begins. */
  #exitCode: number | null = null;
  /** 0 until the first signal. */
  #firstSignalMs = 0;

  constructor(logger: Logger, system: SupervisorSystem) {
    this.#logger = logger;
    this.#system = system;
  }

  /** Spawns the nodes and installs the signal handler. Must be called only once. */
  start(nodes: readonly NodeSpec[]): void {
    this.#system.onTerminationSignal((signal) => this.#handleSignal(signal));
    for (const node of nodes) {
      const nodeProcess = this.#system.startNode(node, {
        onMessage: (message) => this.#handleMessage(child, message),
        onExit: (exitStatus) => this.#handleExit(child, exitStatus),
      });
      const child: SupervisedNode = { node, nodeProcess, state: 'starting', onLeft: () => undefined };
      this.#children.push(child);
      this.#logger.info('Starting node', {
        event: 'cluster.node_starting',
        nodeId: node.nodeId,
        pid: nodeProcess.pid,
      });
    }
  }

  #handleMessage(child: SupervisedNode, message: string): void {
    if (message === IpcMessage.LEFT) child.onLeft();
    if (message !== IpcMessage.READY || child.state !== 'starting') return;
    child.state = 'ready';
    if (this.#exitCode !== null || this.#children.some(({ state }) => state !== 'ready')) return;
    void this.#initialize();
  }

  async #initialize(): Promise<void> {
    const succeeded = await this.#system.initialize();
    if (this.#exitCode !== null) return;
    this.#isReady = succeeded;
    if (succeeded) this.#system.onReady();
    else await this.#stop(EXIT_FAILURE);
  }

  #handleExit(child: SupervisedNode, { code, signal }: ExitStatus): void {
    child.state = 'exited';
    child.onLeft();
    const running = this.#children.filter(({ state }) => state !== 'exited');
    if (this.#exitCode !== null) {
      if (code !== 0) this.#exitCode = EXIT_FAILURE;
      if (running.length === 0) this.#finish(this.#exitCode);
      return;
    }
    const { nodeId, command } = child.node;
    const exitDetails = { nodeId, pid: child.nodeProcess.pid, ...(signal === null ? { code } : { signal }) };
    if (!this.#isReady) {
      this.#logger.error('Node failed to start; stopping the other nodes', {
        event: 'cluster.node_start_failed',
        ...exitDetails,
      });
      if (running.length === 0) this.#system.exit(EXIT_FAILURE);
      else void this.#stop(EXIT_FAILURE);
    } else if (running.length === 0) {
      this.#logger.error('The last running node exited; the cluster is down', {
        event: 'cluster.last_node_exited',
        ...exitDetails,
      });
      this.#system.exit(EXIT_FAILURE);
    } else {
      this.#logger.warn('Node exited; the other nodes are still running', {
        event: 'cluster.node_exited',
        ...exitDetails,
        startAgain: command,
      });
    }
  }

  #handleSignal(signal: TerminationSignal): void {
    const nowMs = this.#system.uptimeMs();
    if (this.#firstSignalMs === 0) {
      this.#firstSignalMs = nowMs;
      this.#logger.info('Shutting down all nodes; send the signal again to stop immediately', {
        event: 'cluster.stopping',
        signal,
      });
      if (this.#exitCode === null) void this.#stop(0);
    } else if (nowMs >= this.#firstSignalMs + DUPLICATE_SIGNAL_WINDOW_MS) {
      this.#logger.warn('Received a second signal; stopping immediately', {
        event: 'node.forced_stop',
        signal,
      });
      for (const { nodeProcess } of this.#children) nodeProcess.kill();
      this.#system.exit(EXIT_SIGNAL_BASE + SIGNAL_NUMBERS[signal]);
    }
  }

  /**
   * Brokers first leave the cluster while the controllers are still running; then all nodes stop together.
   */
  async #stop(exitCode: number): Promise<void> {
    this.#exitCode = exitCode;
    // A node that is not ready has no clients to serve, so it is closed without leaving first.
    const leaving: Promise<void>[] = [];
    for (const child of this.#children) {
      if (child.state === 'ready') leaving.push(leave(child));
      else child.nodeProcess.send(IpcMessage.CLOSE);
    }
    await Promise.all(leaving);
    for (const child of this.#children)
      if (child.state !== 'exited') child.nodeProcess.send(IpcMessage.CLOSE);
  }

  #finish(exitCode: number): void {
    if (exitCode === 0) this.#logger.info('All nodes shut down cleanly', { event: 'cluster.stopped' });
    this.#system.exit(exitCode);
  }
}

function leave(child: SupervisedNode): Promise<void> {
  return new Promise((resolve) => {
    child.onLeft = resolve;
    child.nodeProcess.send(IpcMessage.LEAVE);
  });
}
