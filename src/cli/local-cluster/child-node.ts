import { type ParentProgram, connectToParent } from '../../io/process/child-program.ts';
import { EXIT_FAILURE } from '../exit-codes.ts';
import { type RunningBroker, serve, type ServeSystem, type Service } from '../start/serve.ts';
import { IpcMessage } from './ipc-messages.ts';

/** The child side of `odradek start --nodes`: runs one node under the control of the parent process. */
export class ChildNode {
  readonly #nodeId: number;
  #parent: ParentProgram | null = null;
  #broker: RunningBroker | null = null;
  #onClose: () => void = () => undefined;
  #onParentExit: () => void = () => undefined;

  private constructor(nodeId: number) {
    this.#nodeId = nodeId;
  }

  /** Returns null if this process was not spawned by `odradek start --nodes`. */
  static connect(nodeId: number): ChildNode | null {
    const child = new ChildNode(nodeId);
    child.#parent = connectToParent(
      (message) => child.#handleMessage(message),
      () => child.#onParentExit(),
    );
    return child.#parent === null ? null : child;
  }

  /**
   * Runs the node like the top-level `serve`, but also reports readiness to the parent and accepts its
   * shutdown requests. If the parent dies, the node exits immediately and recovers on its next startup.
   */
  async serve(service: Omit<Service, 'isHumanReadable'>, system: ServeSystem): Promise<void> {
    this.#onParentExit = () => {
      service.logger.error('Parent process exited; stopping immediately', { event: 'node.parent_exited' });
      system.exit(EXIT_FAILURE);
    };
    const startBroker = async (signal: AbortSignal): Promise<RunningBroker> => {
      this.#broker = await service.startBroker(signal);
      return this.#broker;
    };
    await serve(
      { ...service, isHumanReadable: false, startBroker },
      {
        ...system,
        err: (line) => system.err(line.replace(/^odradek:/, `odradek: node ${this.#nodeId}:`)),
        onTerminationSignal: (handler) => {
          system.onTerminationSignal(handler);
          this.#onClose = () => handler(null);
        },
        notifyReady: () => this.#parent?.send(IpcMessage.READY),
      },
    );
  }

  #handleMessage(message: string): void {
    if (message === IpcMessage.CLOSE) this.#onClose();
    if (message === IpcMessage.LEAVE)
      void this.#broker?.prepareShutdown().then(() => this.#parent?.send(IpcMessage.LEFT));
  }
}
