import { type ParentProgram, parentProgram } from '../../io/node/child-program.ts';
import { EXIT_FAILURE } from '../exit-codes.ts';
import { type RunningBroker, serve, type ServeSystem, type Service } from '../serve.ts';
import { Word } from './words.ts';

/** The child side of `odradek start --nodes`: runs one node under the control of the parent process. */
export class GroupMember {
  readonly #nodeId: number;
  #parent: ParentProgram | null = null;
  #broker: RunningBroker | null = null;
  #onClose: () => void = () => undefined;
  #onLost: () => void = () => undefined;

  private constructor(nodeId: number) {
    this.#nodeId = nodeId;
  }

  /** Returns null if this process was not spawned by `odradek start --nodes`. */
  static connect(nodeId: number): GroupMember | null {
    const member = new GroupMember(nodeId);
    member.#parent = parentProgram(
      (word) => member.#told(word),
      () => member.#onLost(),
    );
    return member.#parent === null ? null : member;
  }

  /**
   * Runs the node like the top-level `serve`, but also reports readiness to the parent and accepts its
   * shutdown requests. If the parent dies, the node exits immediately and recovers on its next startup.
   */
  async serve(service: Omit<Service, 'human'>, system: ServeSystem): Promise<void> {
    this.#onLost = () => {
      service.logger.error('Parent process exited; stopping immediately', { event: 'node.parent_exited' });
      system.exit(EXIT_FAILURE);
    };
    const startBroker = async (signal: AbortSignal): Promise<RunningBroker> => {
      this.#broker = await service.startBroker(signal);
      return this.#broker;
    };
    await serve(
      { ...service, human: false, startBroker },
      {
        ...system,
        err: (line) => system.err(line.replace(/^odradek:/, `odradek: node ${this.#nodeId}:`)),
        onEndSignal: (handler) => {
          system.onEndSignal(handler);
          this.#onClose = () => handler(null);
        },
        tellReady: () => this.#parent?.tell(Word.READY),
      },
    );
  }

  #told(word: string): void {
    if (word === Word.CLOSE) this.#onClose();
    if (word === Word.LEAVE) void this.#broker?.leave().then(() => this.#parent?.tell(Word.LEFT));
  }
}
