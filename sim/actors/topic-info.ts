/** What an actor knows about its topic. */
export interface TopicInfo {
  /** Whether the topic has `flush.messages=1`; see `TopicPlan`. */
  readonly durable: boolean;
  readonly topicId: string;
  /** The topic's name in events. Includes the incarnation number if the topic was recreated. */
  readonly label: string;
}
