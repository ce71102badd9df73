/** The known differences between Odradek's share groups and those of Apache Kafka 4.4.0. */

export interface ShareDeviation {
  readonly reason: string;
  /** Matches `case > step`. */
  readonly steps: RegExp;
  /** Whether the two results differ in the way that `reason` describes. */
  readonly explains: (kafka: string, odradek: string) => boolean;
}

const exactly = (expectedKafka: string, expectedOdradek: string) => (kafka: string, odradek: string) =>
  kafka === expectedKafka && odradek === expectedOdradek;
const apartFrom = (mask: RegExp) => (kafka: string, odradek: string) =>
  kafka.replace(mask, '') === odradek.replace(mask, '');

export const SHARE_DEVIATIONS: readonly ShareDeviation[] = [
  {
    reason: 'Odradek stores the start offset after an acknowledgement, and Kafka the one before it',
    steps: /> start offset$/,
    explains: (kafka, odradek) => Number(kafka) >= 0 && Number(kafka) < Number(odradek),
  },
  {
    reason: 'Odradek stores the start offset as soon as it applies share.auto.offset.reset',
    steps: /^reset to .* > (lag|start offset)$/,
    explains: (kafka, odradek) => kafka === '-1' && ['0', '20'].includes(odradek),
  },
  {
    reason: 'Odradek archives transaction markers itself, and Kafka leaves them to the consumer',
    steps: /^read_(un)?committed > a fetches$/,
    explains: (...results) =>
      exactly('2-5 8-11', '3-4 9-10')(...results) || exactly('0-13', '0-1 3-4 6-7 9-10 12-13')(...results),
  },
  {
    reason: 'a dead letter without a copy also has the topic ID and leader epoch of its source',
    steps: /^dead letters > dead letters$/,
    explains: apartFrom(/ __dlq\.errors\.(topic\.id=<t>|leader\.epoch=0)/g),
  },
  {
    reason: 'share state has a tagged field with the leader epoch of its writer, which Kafka ignores',
    steps: /\| initialize: .* > state$/,
    explains: apartFrom(/,unknownTaggedFields:\[\{tag:16000,data:\{type:Buffer,data:\[0,0,0,0\]\}\}\]/),
  },
  {
    reason: 'AlterShareGroupOffsets bumps the group epoch, which fences a delayed duplicate',
    steps: /^(none|Empty) \| alter(: unknown partition)? > group$/,
    explains: (kafka, odradek) =>
      odradek === kafka.replace(/(?<=groupEpoch:)\d+/, (epoch) => String(Number(epoch) + 1)),
  },
  {
    reason: 'a response lists every partition that the request names',
    steps:
      /\| (fetch: (epoch -1|no records|negative records|no bytes|uninitialized partition)|acknowledge: no batches) > response$/,
    explains: (kafka, odradek) => kafka.includes('responses:[]') && !/rrorCode|firstOffset/.test(odradek),
  },
  {
    reason: 'an acknowledgement on a broker that is not the leader gets a retriable leadership error',
    steps: /^not the leader > a: accept/,
    explains: exactly('UNKNOWN_TOPIC_OR_PARTITION', 'NOT_LEADER_OR_FOLLOWER'),
  },
  {
    reason: 'Odradek resends the assignment to a member that has missed a response',
    steps: /^Stable \| heartbeat: previous epoch > response$/,
    explains: apartFrom(/assignment:.*/),
  },
  {
    reason: 'Odradek rejects a start offset below -1, which Kafka stores',
    steps: /^(none|Empty) \| alter: negative offset > (response|offsets)$/,
    explains: (kafka, odradek) =>
      odradek.includes('INVALID_REQUEST') || (kafka.includes('startOffset:-5') && !odradek.includes(':-5')),
  },
  {
    reason: 'AlterShareGroupOffsets without a valid partition creates no group',
    steps: /^none \| alter: (no partitions|negative offset) > group$/,
    explains: (kafka, odradek) => kafka.includes('Empty') && odradek.includes('GROUP_ID_NOT_FOUND'),
  },
  {
    reason: 'the lag is never negative',
    steps: /^start beyond the log end > lag$/,
    explains: exactly('-30', '0'),
  },
  {
    reason: 'the share coordinator lists a topic without partitions in its response',
    steps: /^(uninitialized|written) \| \w+: no partitions > response$/,
    explains: exactly('{results:[]}', '{results:[{topicId:<t>,partitions:[]}]}'),
  },
  {
    reason: 'initializing a share partition again keeps its leader epoch, which Kafka reports as 0',
    steps: /^written \| initialize: .* > summary$/,
    explains: (kafka, odradek) => odradek === kafka.replace('leaderEpoch:0', 'leaderEpoch:3'),
  },
  {
    reason: 'Kafka fails with UNKNOWN_SERVER_ERROR instead of INVALID_REQUEST',
    steps: /\| fetch: unknown mode > response$/,
    explains: (kafka, odradek) => odradek === kafka.replace('UNKNOWN_SERVER_ERROR', 'INVALID_REQUEST'),
  },
  {
    reason: 'Kafka reports an empty range',
    steps: /\| fetch: batch size 0 > response$/,
    explains: apartFrom(/\{firstOffset:15,lastOffset:14,deliveryCount:1\},/),
  },
  {
    reason: 'closing a session also releases the records of partitions that it has forgotten',
    steps: /\| fetch: forgotten partition > delivery counts/,
    explains: exactly('...............11111', '2222222222.....11111'),
  },
  {
    reason: 'Kafka reports the rest of a partly acquired batch as a separate range',
    steps: /^rest of a batch > b fetches$/,
    explains: exactly('3-4 5-19', '3-19'),
  },
  {
    reason: 'a redelivery exceeds the record limit to the end of a log batch, not of the earlier acquisition',
    steps: /^redelivery above the record limit > b fetches$/,
    explains: exactly('0-19#2', '0-4#2'),
  },
  {
    reason: 'Odradek delivers a record that keeps failing without the records after it',
    steps: /^fourth delivery > b fetches$/,
    explains: (kafka, odradek) => odradek === '10#4' && kafka.startsWith('10#4 11'),
  },
  {
    reason: 'Kafka acquires the deleted records of the batch that contains the log start offset',
    steps: /^deleted records > b fetches$/,
    explains: exactly('5-14', '8-14'),
  },
];
