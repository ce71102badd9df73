/** Supervises the child processes of a local development cluster. */
import type { Logger } from '../../base/logger.ts';
import type { ProgramEnd } from '../../io/node/child-program.ts';
import { type EndSignal, SIGNAL_NUMBERS } from '../../io/node/process.ts';
import { EXIT_FAILURE, EXIT_SIGNAL_BASE } from '../exit-codes.ts';
import { SAME_SIGNAL_MS } from '../serve.ts';
import { Word } from './words.ts';

/** Handle to a node's child process. */
export interface NodeProcess {
  readonly pid: number;
  tell(word: string): void;
  kill(): void;
}

export interface GroupNode {
  readonly nodeId: number;
  /** Command line that starts this node without the supervisor. */
  readonly command: string;
}

/** Callbacks for a child process. */
export interface NodeEvents {
  readonly onWord: (word: string) => void;
  readonly onEnd: (end: ProgramEnd) => void;
}

/** Process-level operations that the supervisor depends on. */
export interface GroupSystem {
  readonly startNode: (node: GroupNode, events: NodeEvents) => NodeProcess;
  readonly onEndSignal: (handler: (signal: EndSignal) => void) => void;
  readonly exit: (code: number) => void;
  /** Time since this process started. */
  readonly uptimeMs: () => number;
  /** Called once, when all nodes are ready to serve clients. */
  readonly onReady: () => void;
}

interface Member {
  readonly node: GroupNode;
  readonly program: NodeProcess;
  state: 'starting' | 'ready' | 'ended';
  /** Called when the node has left the cluster or its process has exited. */
  onLeft: () => void;
}

/**
 * Starts the nodes and ties their lifetime to this process. The first SIGINT, SIGTERM or SIGHUP shuts them
 * down gracefully and a second one kills them. If any node fails to start, all are stopped. After startup,
 * the remaining nodes keep running when one exits, and the supervisor exits with the last node.
 */
export class NodeGroup {
  readonly #logger: Logger;
  readonly #system: GroupSystem;
  readonly #members: Member[] = [];
  #isReady = false;
  /** Null until shutdown begins. */
  #exitCode: number | null = null;
  #signalledMs = 0;

  constructor(logger: Logger, system: GroupSystem) {
    this.#logger = logger;
    this.#system = system;
  }

  /** Must be called only once. */
  start(nodes: readonly GroupNode[]): void {
    this.#system.onEndSignal((signal) => this.#signalled(signal));
    for (const node of nodes) {
      const program = this.#system.startNode(node, {
        onWord: (word) => this.#told(member, word),
        onEnd: (end) => this.#ended(member, end),
      });
      const member: Member = { node, program, state: 'starting', onLeft: () => undefined };
      this.#members.push(member);
      this.#logger.info('Starting node', {
        event: 'cluster.node_starting',
        nodeId: node.nodeId,
        pid: program.pid,
      });
    }
  }

  #told(member: Member, word: string): void {
    if (word === Word.LEFT) member.onLeft();
    if (word !== Word.READY || member.state !== 'starting') return;
    member.state = 'ready';
    if (this.#exitCode !== null || this.#members.some(({ state }) => state !== 'ready')) return;
    this.#isReady = true;
    this.#system.onReady();
  }

  #ended(member: Member, { code, signal }: ProgramEnd): void {
    member.state = 'ended';
    member.onLeft();
    const left = this.#members.filter(({ state }) => state !== 'ended');
    if (this.#exitCode !== null) {
      if (code !== 0) this.#exitCode = EXIT_FAILURE;
      if (left.length === 0) this.#end(this.#exitCode);
      return;
    }
    const { nodeId, command } = member.node;
    const end = { nodeId, pid: member.program.pid, ...(signal === null ? { code } : { signal }) };
    if (!this.#isReady) {
      this.#logger.error('Node failed to start; stopping the other nodes', {
        event: 'cluster.node_start_failed',
        ...end,
      });
      if (left.length === 0) this.#system.exit(EXIT_FAILURE);
      else void this.#stop(EXIT_FAILURE);
    } else if (left.length === 0) {
      this.#logger.error('Last node exited', { event: 'cluster.last_node_exited', ...end });
      this.#system.exit(EXIT_FAILURE);
    } else {
      this.#logger.warn('Node exited; the other nodes keep running', {
        event: 'cluster.node_exited',
        ...end,
        startAgain: command,
      });
    }
  }

  #signalled(signal: EndSignal): void {
    const nowMs = this.#system.uptimeMs();
    if (this.#signalledMs === 0) {
      this.#signalledMs = nowMs;
      this.#logger.info('Shutting down all nodes; send the signal again to stop immediately', {
        event: 'cluster.stopping',
        signal,
      });
      if (this.#exitCode === null) void this.#stop(0);
    } else if (nowMs >= this.#signalledMs + SAME_SIGNAL_MS) {
      this.#logger.warn('Received a second signal; stopping immediately', {
        event: 'node.forced_stop',
        signal,
      });
      for (const { program } of this.#members) program.kill();
      this.#system.exit(EXIT_SIGNAL_BASE + SIGNAL_NUMBERS[signal]);
    }
  }

  /**
   * Brokers first leave the cluster while the controllers are still running; then all nodes stop together.
   */
  async #stop(exitCode: number): Promise<void> {
    this.#exitCode = exitCode;
    const leaving: Promise<void>[] = [];
    for (const member of this.#members) {
      if (member.state === 'ready') leaving.push(leave(member));
      else member.program.tell(Word.CLOSE);
    }
    await Promise.all(leaving);
    for (const member of this.#members) if (member.state !== 'ended') member.program.tell(Word.CLOSE);
  }

  #end(exitCode: number): void {
    if (exitCode === 0) this.#logger.info('All nodes stopped cleanly', { event: 'cluster.stopped' });
    this.#system.exit(exitCode);
  }
}

function leave(member: Member): Promise<void> {
  return new Promise((resolve) => {
    member.onLeft = resolve;
    member.program.tell(Word.LEAVE);
  });
}
