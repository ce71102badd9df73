/** Conditions that a heartbeat response reports without failing. */
export const StatusCode = {
  /** The member's topology epoch is older than the group's. */
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  /** Joined topics differ in partition count, or an internal topic has the wrong count. */
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  /** A member asked all members to stop. */
  SHUTDOWN_APPLICATION: 4,
  /** The initial delay or the assignment interval has not passed. */
  ASSIGNMENT_DELAYED: 5,
  /** The member lacks a tag listed in `streams.rack.aware.assignment.tags`. */
  MISSING_CLIENT_TAGS: 6,
} as const;

export interface Status {
  readonly statusCode: (typeof StatusCode)[keyof typeof StatusCode];
  readonly statusDetail: string;
}
