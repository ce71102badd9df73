import { type ParentProgram, parentProgram } from '../../io/node/child-program.ts';
import { EXIT_FAILURE } from '../exit-codes.ts';
import { type RunningBroker, serve, type ServeSystem, type Service } from '../serve.ts';
import { Word } from './words.ts';

/** The process of a node that a start of several nodes has started. */
export class GroupMember {
  readonly #nodeId: number;
  #parent: ParentProgram | null = null;
  #broker: RunningBroker | null = null;
  #onClose: () => void = () => undefined;
  #onLost: () => void = () => undefined;

  private constructor(nodeId: number) {
    this.#nodeId = nodeId;
  }

  /** Null if it was no such start that started this process. */
  static connect(nodeId: number): GroupMember | null {
    const member = new GroupMember(nodeId);
    member.#parent = parentProgram(
      (word) => member.#told(word),
      () => member.#onLost(),
    );
    return member.#parent === null ? null : member;
  }

  /**
   * As the function `serve`; the end is also ordered by the program that started this one, which is told when
   * the node is ready. If that program dies, this process ends at once, and the next start recovers.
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
