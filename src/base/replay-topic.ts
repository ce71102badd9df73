/** Holds the positions of replays. The first replay creates it. */
export const REPLAY_TOPIC = '__odradek_replays';
