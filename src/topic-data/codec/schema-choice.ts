/**
 * Decides which schema an ID stands for. Every context numbers its schemas from 1 and records do not name a
 * context, so the evidence is the subjects under which each candidate is registered.
 */
import { contextName, contextOf, qualify } from '../../schema/subjects.ts';
import { DEAD_LETTER_PREFIXES } from '../dead-letter-conventions.ts';
import type { Part, RecordHeaders } from './formats.ts';
import { lastHeader } from './framing.ts';
import type { Candidate } from './schema-index.ts';

const SOURCE_TOPIC_HEADERS = DEAD_LETTER_PREFIXES.map((prefix) => `${prefix}topic`);

/** Returns the topics for which a record may have been serialized, the likeliest first. */
export function sourceTopics(topic: string | undefined, headers: RecordHeaders): string[] {
  const named = SOURCE_TOPIC_HEADERS.map((name) => lastHeader(headers, name)?.toString());
  return [...named, topic].filter((name) => name !== undefined);
}

/** Returns the first of the topics that has candidates with a subject named after it, and those. */
export function namedAfter(
  candidates: readonly Candidate[],
  topics: readonly string[],
  part: Part,
): { readonly topic: string; readonly named: readonly Candidate[] } | null {
  for (const topic of topics) {
    const named = candidates.filter(({ subjects }) =>
      subjects.some((name) => isSubjectOf(name, topic, part)),
    );
    if (named.length > 0) return { topic, named };
  }
  return null;
}

/**
 * Returns the candidates that the topics' subjects select. A subject that only starts with the topic's name,
 * such as `orders-v1` or `orders-common`, may not be the topic's, so it cannot select one alone.
 */
export function registeredFor(
  candidates: readonly Candidate[],
  topics: readonly string[],
  part: Part,
): readonly Candidate[] {
  const found = namedAfter(candidates, topics, part);
  if (found === null) return [];
  const { topic, named } = found;
  return candidates.length === 1 || named.some((each) => followsStrategy(each, topic, part)) ? named : [];
}

/** Whether the candidate has the subject `TOPIC-PART`, or `TOPIC-NAME` for one of its own records. */
function followsStrategy({ schema, subjects }: Candidate, topic: string, part: Part): boolean {
  const suffixes = subjects
    .filter((name) => isSubjectOf(name, topic, part))
    .map((name) => name.slice(topic.length + 1));
  if (suffixes.includes(part)) return true;
  const parsed = suffixes.length === 0 || schema instanceof Error ? null : schema.parse();
  // A schema that cannot be loaded might have that name.
  if (parsed === null || parsed instanceof Error) return suffixes.length > 0;
  const names = parsed.messages?.names() ?? [parsed.name];
  return names.some((name) => suffixes.some((suffix) => name === suffix || name?.endsWith(`.${suffix}`)));
}

/**
 * Returns the candidates with which data from the topics may have been written. The preferred context decides
 * only among those that the topics' subjects allow.
 */
export function likelyCandidates(
  candidates: readonly Candidate[],
  topics: readonly string[],
  part: Part,
  preferred: string | null,
): readonly Candidate[] {
  const registered = registeredFor(candidates, topics, part);
  const possible = registered.length > 0 ? registered : candidates;
  const narrowed = possible.filter(({ context }) => context === preferred);
  if (narrowed.length === 0) return possible;
  if (registered.length > 0) return narrowed;
  // A subject that cannot select its context still casts doubt on another.
  return [...new Set([...narrowed, ...(namedAfter(candidates, topics, part)?.named ?? [])])];
}

/** Whether TopicNameStrategy or TopicRecordNameStrategy gives a topic this unqualified subject. */
export function isSubjectOf(subject: string, topic: string, part: Part): boolean {
  if (!subject.startsWith(`${topic}-`)) return false;
  const suffix = subject.slice(topic.length + 1);
  return suffix === 'key' || suffix === 'value' ? suffix === part : /^[\w.]+$/.test(suffix);
}

/**
 * Returns the context that the user chose, directly or by naming a subject, or else null.
 * @param urlContext applies to an unqualified subject if `context` is undefined
 */
export function chosenContext(
  context: string | undefined,
  subject: string | undefined,
  urlContext: string,
): string | null {
  const name = context === undefined ? null : contextName(context);
  return subject === undefined ? name : contextOf(qualify(subject, name ?? urlContext));
}
