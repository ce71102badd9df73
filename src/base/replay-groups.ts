/** The groups whose offsets hold the positions of replays. */

/** A replay's transactional ID has it too. */
export const REPLAY_GROUP_PREFIX = 'odradek-replay-';
export const DEAD_LETTER_GROUP_PREFIX: string = `${REPLAY_GROUP_PREFIX}dlq-`;
/** Dead letters stay in their topic, so a replay whose position had expired would write them all again. */
export const MIN_DEAD_LETTER_RETENTION_MS: number = 365 * 24 * 60 * 60 * 1000;
