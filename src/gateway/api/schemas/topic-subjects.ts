/** Relates subjects and topics by the names that TopicNameStrategy and TopicRecordNameStrategy produce. */
import { ErrorCode } from '../../../base/errors.ts';
import type { RegistryClient } from '../../../schema/registry-client.ts';
import type { Caller } from '../../auth/caller.ts';
import { createBestEffortAdmin } from '../topics/partial-results.ts';

/** An optional context, the topic, and then `key`, `value` or a qualified record name. */
const TOPIC_SUBJECT = /^(?::\.[^:]*:)?([\w.-]{1,249})-(?:key|value|\w+(?:\.\w+)+)$/;

export async function subjectsOfTopic(registry: RegistryClient, topic: string): Promise<string[]> {
  // Not every registry applies a prefix across contexts.
  return (await registry.subjects()).filter((subject) => TOPIC_SUBJECT.exec(subject)?.[1] === topic).sort();
}

/** Returns null unless the topic exists and the caller may describe it. */
export async function topicOfSubject(caller: Caller, subject: string): Promise<string | null> {
  const name = TOPIC_SUBJECT.exec(subject)?.[1];
  if (name === undefined) return null;
  const { topics } = await caller.shared(createBestEffortAdmin).metadata([name]);
  return topics[0]?.errorCode === ErrorCode.NONE ? name : null;
}
