import type { Logger } from '../../base/logger.ts';
import type { TimerWheel } from '../../base/timer-wheel.ts';
import type { ListenerSasl } from '../../security/sasl/listener-sasl.ts';
import type { Counters } from '../counters.ts';
import type { DispatchTable } from '../dispatch-table.ts';

/** Dependencies of the SASL sessions on one listener. */
export interface SaslServices {
  readonly sasl: ListenerSasl;
  readonly table: DispatchTable;
  readonly counters: Counters;
  readonly timerWheel: TimerWheel;
  readonly monotonicMs: () => number;
  /** Wall-clock time in milliseconds since the Unix epoch. */
  readonly nowMs: () => number;
  /** Rate-limited logger for errors caused by peers. */
  readonly peerLogger: Logger;
  /** Maximum frame size before authentication (`sasl.server.max.receive.size`). */
  readonly maxTokenBytes: number;
  /** `connection.failed.authentication.delay.ms` */
  readonly failureDelayMs: number;
}
