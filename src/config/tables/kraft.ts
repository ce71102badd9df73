import { LONG_MAX, boolean, int, list, long, string } from '../definition.ts';
import { atLeast, nonEmptyList, oneOf } from '../validation/value-rules.ts';

/** Configs for process roles, the controller quorum and the metadata log. */
export const kraftConfigs = {
  'broker.heartbeat.interval.ms': int({
    default: 2000,
    importance: 'MEDIUM',
    doc: "Interval between a broker's heartbeats to the active controller.",
  }),
  'broker.session.timeout.ms': int({
    default: 9000,
    importance: 'MEDIUM',
    doc: 'Time without a heartbeat after which a broker is fenced.',
  }),
  'controller.listener.names': list({
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Names of the listeners used by the controller quorum; brokers connect to the first.',
  }),
  'controller.performance.always.log.threshold.ms': long({
    default: 2000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    internal: true,
    doc: 'Controller events that take longer than this are logged.',
  }),
  'controller.performance.sample.period.ms': long({
    default: 60_000,
    rule: atLeast(100),
    importance: 'MEDIUM',
    internal: true,
    doc: 'Period over which controller event timings are aggregated.',
  }),
  'controller.quorum.append.linger.ms': int({
    default: 25,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Time that the quorum leader accumulates writes before flushing them.',
  }),
  'controller.quorum.auto.join.enable': boolean({
    default: false,
    importance: 'LOW',
    doc: 'Whether a controller that is not a voter automatically adds itself to the voter set.',
  }),
  'controller.quorum.bootstrap.servers': list({
    default: '',
    rule: nonEmptyList,
    importance: 'HIGH',
    doc: 'Endpoints used to discover the controller quorum, as host:port.',
  }),
  'controller.quorum.election.backoff.max.ms': int({
    default: 1000,
    rule: atLeast(0),
    importance: 'HIGH',
    doc:
      'Maximum random backoff before a candidate starts another election, which prevents repeated split ' +
      'votes.',
  }),
  'controller.quorum.election.timeout.ms': int({
    default: 1000,
    rule: atLeast(0),
    importance: 'HIGH',
    doc: 'Time that a candidate waits for votes before starting a new election.',
  }),
  'controller.quorum.fetch.max.bytes': int({
    default: 1_048_576,
    rule: atLeast(1),
    importance: 'LOW',
    doc:
      'Maximum size of the metadata records that a node requests in one fetch, capped at 8 MiB. ' +
      'A larger batch is still returned.',
  }),
  'controller.quorum.fetch.snapshot.max.bytes': int({
    default: 1_048_576,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Maximum size of the snapshot chunk that a node requests in one fetch, capped at 8 MiB.',
  }),
  'controller.quorum.fetch.timeout.ms': int({
    default: 2000,
    rule: atLeast(0),
    importance: 'HIGH',
    doc:
      'Time without a fetch response after which a follower starts an election, and without fetches from ' +
      'a majority after which the leader resigns.',
  }),
  'controller.quorum.request.timeout.ms': int({
    default: 2000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Timeout for requests between quorum members.',
  }),
  'controller.quorum.retry.backoff.ms': int({
    default: 20,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Backoff before a failed request between quorum members is retried.',
  }),
  'controller.quorum.voters': list({
    default: '',
    rule: nonEmptyList,
    importance: 'HIGH',
    doc: 'Static voters of the quorum, as id@host:port; leave unset for a dynamic quorum.',
  }),
  'initial.broker.registration.timeout.ms': int({
    default: 60_000,
    importance: 'MEDIUM',
    doc: 'Time that a broker tries to register with the controller before it shuts down.',
  }),
  'internal.metadata.delete.delay.millis': long({
    default: 60_000,
    importance: 'LOW',
    internal: true,
    doc: 'Time that deleted metadata segments and snapshots remain on disk.',
  }),
  'internal.metadata.log.segment.bytes': int({
    default: null,
    importance: 'LOW',
    internal: true,
    doc: 'Segment size of the metadata log without the usual minimum, for tests.',
  }),
  'internal.metadata.max.batch.size.in.bytes': int({
    default: 8_388_608,
    importance: 'LOW',
    internal: true,
    doc: 'Maximum size of a batch written by the quorum leader.',
  }),
  'internal.metadata.max.fetch.size.in.bytes': int({
    default: 8_388_608,
    importance: 'LOW',
    internal: true,
    doc: 'Maximum number of bytes that a quorum member fetches in one request.',
  }),
  'metadata.log.dir': string({
    default: null,
    importance: 'HIGH',
    doc: 'Directory of the metadata log; defaults to the first of log.dirs.',
  }),
  'metadata.log.max.record.bytes.between.snapshots': long({
    default: 20_971_520,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Number of bytes of new metadata records that triggers a snapshot.',
  }),
  'metadata.log.max.snapshot.interval.ms': long({
    default: 3_600_000,
    rule: atLeast(0),
    importance: 'HIGH',
    doc: 'Maximum time between snapshots while there are new records; 0 disables time-based snapshots.',
  }),
  'metadata.log.segment.bytes': int({
    default: 1_073_741_824,
    rule: atLeast(8388608),
    importance: 'HIGH',
    doc: 'Segment size of the metadata log.',
  }),
  'metadata.log.segment.ms': long({
    default: 604_800_000,
    importance: 'HIGH',
    doc: 'Age at which a metadata log segment is rolled.',
  }),
  'metadata.max.idle.interval.ms': int({
    default: 500,
    rule: atLeast(0),
    importance: 'LOW',
    doc:
      'Interval at which an idle active controller writes a no-op record if other nodes follow its log; ' +
      '0 disables no-op records.',
  }),
  'metadata.max.retention.bytes': long({
    default: 104_857_600,
    importance: 'HIGH',
    doc: 'Combined size of the metadata log and its snapshots above which the oldest are deleted.',
  }),
  'metadata.max.retention.ms': long({
    default: 604_800_000,
    importance: 'HIGH',
    doc: 'Age after which metadata segments and snapshots are deleted.',
  }),
  'node.id': int({
    rule: atLeast(0),
    importance: 'HIGH',
    doc: 'Id of this node, which must be unique in the cluster.',
  }),
  'process.roles': list({
    rule: oneOf('broker', 'controller'),
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Roles of this node: broker, controller, or both.',
  }),
  'sasl.mechanism.controller.protocol': string({
    default: 'GSSAPI',
    importance: 'HIGH',
    doc: 'SASL mechanism for connections to controllers.',
  }),
  'server.max.startup.time.ms': long({
    default: LONG_MAX,
    rule: atLeast(0),
    importance: 'MEDIUM',
    internal: true,
    doc: 'Maximum time that startup may take before the node shuts down.',
  }),
};
