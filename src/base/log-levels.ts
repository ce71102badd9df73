import type { LogEvent } from './log-events.ts';

/** Log severity. A logger drops messages below its configured level. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** The severity of each level name that Kafka accepts. Nothing is logged as TRACE or FATAL. */
const SEVERITIES = { TRACE: 0, DEBUG: 1, INFO: 2, WARN: 3, ERROR: 4, FATAL: 5 } as const;
export type LevelName = keyof typeof SEVERITIES;
export const LEVEL_NAMES = Object.keys(SEVERITIES) as readonly LevelName[];

const NAME_OF_LEVEL = { debug: 'DEBUG', info: 'INFO', warn: 'WARN', error: 'ERROR' } as const;

export const ROOT_LOGGER = 'root';

type AreaOf<Event> = Event extends `${infer Area}.${string}` ? Area : never;

/** A record, so that the type checker rejects a missing area. */
const AREAS: Readonly<Record<AreaOf<LogEvent>, true>> = {
  acl: true,
  backup: true,
  balancer: true,
  broker: true,
  cleaner: true,
  cluster: true,
  config: true,
  connection: true,
  controller: true,
  coordinator: true,
  gateway: true,
  index: true,
  log: true,
  log_dir: true,
  logger: true,
  metadata: true,
  metrics: true,
  mirror: true,
  node: true,
  quorum: true,
  raft: true,
  registry: true,
  replica: true,
  request: true,
  sasl: true,
  share: true,
  streams: true,
  telemetry: true,
  tiering: true,
  tls: true,
  topic: true,
  transaction: true,
  worker: true,
};

export const LOGGER_NAMES: readonly string[] = [ROOT_LOGGER, ...Object.keys(AREAS)];

/**
 * The levels of a log, which can change at runtime. The area of each event code, such as `raft` in
 * `raft.warning`, is a logger that has the root level unless it has its own.
 */
export class LogLevels {
  #root: LevelName;
  readonly #areas = new Map<string, LevelName>();

  constructor(root: LogLevel) {
    this.#root = NAME_OF_LEVEL[root];
  }

  isEnabled(level: LogLevel, event: unknown): boolean {
    const hasArea = this.#areas.size > 0 && typeof event === 'string';
    const threshold = hasArea ? this.levelOf(event.slice(0, event.indexOf('.'))) : this.#root;
    return SEVERITIES[NAME_OF_LEVEL[level]] >= SEVERITIES[threshold];
  }

  levelOf(logger: string): LevelName {
    return this.#areas.get(logger) ?? this.#root;
  }

  set(logger: string, level: LevelName): void {
    if (logger === ROOT_LOGGER) this.#root = level;
    else this.#areas.set(logger, level);
  }

  /** Makes an area follow the root level again. */
  unset(area: string): void {
    this.#areas.delete(area);
  }
}
