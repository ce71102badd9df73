/** DescribeLogDirs with tagged fields through which a broker reports its own health problems (ADR 56). */
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from '../messages/describe-log-dirs.ts';
import { bool, message, string, structs } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore it. */
const FINDINGS_TAG = 16_000;

export interface Finding {
  /** A warning does not make the cluster unhealthy. */
  readonly severity: 'error' | 'warning';
  /** Stable, for scripts. */
  readonly code: string;
  readonly message: string;
  readonly action: string;
  /** What the finding concerns. The client adds these; they are not sent. */
  readonly topics?: string[];
  readonly brokers?: number[];
}

export const NodeFindingsRequest = message(DescribeLogDirsRequest, () => ({
  ...DescribeLogDirsRequest.fields(),
  /** Asks for the findings instead of the log directories. */
  findingsOnly: bool('2+', { tag: FINDINGS_TAG, default: false, ignorable: true }),
}));

export const NodeFindingsResponse = message(DescribeLogDirsResponse, () => ({
  ...DescribeLogDirsResponse.fields(),
  findings: structs(
    '2+',
    'Finding',
    { severity: string('2+'), code: string('2+'), message: string('2+'), action: string('2+') },
    { tag: FINDINGS_TAG, ignorable: true },
  ),
}));
