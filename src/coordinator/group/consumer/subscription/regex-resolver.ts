import type { RE2JS } from 're2js';
import { ErrorCode } from '../../../../base/errors.ts';
import { CallbackTimer } from '../../../../base/timer-wheel.ts';
import type { MetadataImage } from '../../../../metadata/metadata-image.ts';
import type { TopicImage } from '../../../../metadata/topics/topics-image.ts';
import { compileBoundedPattern } from '../../../../base/bounded-pattern.ts';
import { type CoordinatorResult, EMPTY_RESULT, writeResult } from '../../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../../group-config.ts';
import type { GroupState } from '../../group-state.ts';
import { ConsumerGroup } from '../consumer-group.ts';
import { sameNames } from '../../modern/sorted-names.ts';
import { groupEpochRecord, regexRecord, regexTombstone } from '../records/consumer-records.ts';
import { GroupDraft } from '../group-draft.ts';
import { Rejection } from '../../modern/rejection.ts';
import { groupHash } from '../../modern/topic-hash.ts';

/**
 * How a member's regex subscription has changed: not at all, to a regex that has yet to be resolved
 * (`updated`), or to no regex or an already resolved one (`resolved`).
 */
export type RegexChange = 'none' | 'updated' | 'resolved';

/** Filters topics down to those the subscribing client is authorized to describe. */
export type TopicFilter = (topics: readonly string[]) => readonly string[];

/** Minimum time between two resolutions of a group's regexes, as in Kafka's `GroupMetadataManager`. */
const MIN_REFRESH_INTERVAL_MS = 10_000;
/**
 * Matching budget per step, in regex instructions times topic name characters. A step takes at most 1 to 3
 * ms.
 */
const COST_PER_STEP = 200_000;
/** Maximum number of regex characters quoted in an error message. */
const MAX_QUOTED_LENGTH = 200;

/** An in-progress resolution of all of a group's regexes. */
interface Job {
  readonly image: MetadataImage;
  readonly topics: Iterator<TopicImage>;
  readonly patterns: readonly {
    readonly regex: string;
    readonly pattern: RE2JS;
    readonly matches: string[];
  }[];
  readonly startedMs: number;
  readonly filterAuthorizedTopics: TopicFilter;
  readonly timer: CallbackTimer;
}

/**
 * Resolves members' RE2 regex subscriptions to topics (KIP-848, "Regex"). A new regex is resolved
 * incrementally between heartbeats. All of a group's regexes are resolved again after topics are created or
 * when the last resolution is too old. The result is written as records, and the group epoch is bumped if the
 * matching topics changed.
 */
export class RegexResolver {
  readonly #state: GroupState;
  readonly #jobs = new Map<string, Job>();
  /**
   * Version of the latest metadata image that may have added topics. Regexes resolved against an earlier
   * image are stale. -1 until the first version is known.
   */
  #newTopicsVersion = -1;

  constructor(state: GroupState) {
    this.#state = state;
  }

  onTopicsCreated(version: number): void {
    this.#newTopicsVersion = version;
  }

  /**
   * Handles a change to a member's regex, which must already be in the draft, and starts a resolution if one
   * is due.
   * @param change `from` and `to` are empty for no regex; `filterAuthorizedTopics` is null for a classic
   * member
   */
  update(
    draft: GroupDraft,
    before: ConsumerGroup,
    change: {
      readonly from: string;
      readonly to: string;
      readonly filterAuthorizedTopics: TopicFilter | null;
    },
  ): RegexChange | Rejection {
    const { from, to } = change;
    let outcome: RegexChange = 'none';
    let isNew = false;
    if (from !== to) {
      outcome = 'updated';
      // Delete the old regex if this member was its only subscriber.
      if (from !== '' && before.data.subscribedRegexes.get(from) === 1) {
        draft.push(regexTombstone(before.groupId, from));
      }
      if (to !== '' && !before.data.subscribedRegexes.has(to)) {
        const compiled = compile(to);
        if (compiled instanceof Rejection) return compiled;
        isNew = true;
      } else if (to === '' || before.data.resolvedRegexes.has(to)) outcome = 'resolved';
    }
    // Classic members do not trigger a resolution; the next ConsumerGroupHeartbeat will.
    if (change.filterAuthorizedTopics === null) return outcome;
    if (isNew || before.data.subscribedRegexes.size > 0)
      this.#maybeRefresh(draft.group, before, isNew, change.filterAuthorizedTopics);
    return outcome;
  }

  #maybeRefresh(
    group: ConsumerGroup,
    before: ConsumerGroup,
    isNew: boolean,
    filterAuthorizedTopics: TopicFilter,
  ): void {
    const { context, config } = this.#state;
    if (this.#jobs.has(group.groupId)) return;
    // A group's regexes are resolved together, so any of them has the time and version of the last
    // resolution.
    const last = before.data.resolvedRegexes.values().next().value;
    const lastMs = last?.timestampMs ?? Number.NEGATIVE_INFINITY;
    if (context.wallMs <= lastMs + MIN_REFRESH_INTERVAL_MS) return;
    const regexes = [...group.data.subscribedRegexes.keys()];
    const isDue =
      isNew ||
      regexes.length !== before.data.resolvedRegexes.size ||
      (last?.version ?? 0) < this.#newTopicsVersion ||
      context.wallMs > lastMs + config.consumer.regexRefreshIntervalMs;
    if (isDue && regexes.length > 0) this.#startJob(group.groupId, regexes, filterAuthorizedTopics);
  }

  #startJob(groupId: string, regexes: readonly string[], filterAuthorizedTopics: TopicFilter): void {
    const { context } = this.#state;
    const image = this.#state.metadata();
    if (this.#newTopicsVersion === -1) this.#newTopicsVersion = image.provenance.offset;
    const patterns: { regex: string; pattern: RE2JS; matches: string[] }[] = [];
    for (const regex of regexes) {
      const pattern = compile(regex);
      // Skip a stored regex that this version cannot compile, such as one accepted by a newer version. It
      // keeps its previous resolution, if it has one.
      if (!(pattern instanceof Rejection)) patterns.push({ regex, pattern, matches: [] });
    }
    const timer = new CallbackTimer(() => this.#step(groupId));
    const topics = image.topics.all();
    this.#jobs.set(groupId, {
      image,
      topics,
      patterns,
      startedMs: context.wallMs,
      filterAuthorizedTopics,
      timer,
    });
    context.schedule(timer, 0);
  }

  #step(groupId: string): void {
    const job = this.#jobs.get(groupId);
    if (job === undefined) return;
    for (let remaining = COST_PER_STEP; remaining > 0;) {
      const { value: topic, done } = job.topics.next();
      if (done === true) {
        this.#jobs.delete(groupId);
        this.#state.context.perform(() => this.#finish(groupId, job));
        return;
      }
      for (const { pattern, matches } of job.patterns) {
        remaining -= pattern.programSize() * topic.name.length;
        if (pattern.matches(topic.name) && matches.length < GROUP_LIMITS.regexTopics)
          matches.push(topic.name);
      }
      // Charge for the topic itself, so that the step ends even if there are no patterns.
      remaining--;
    }
    this.#state.context.schedule(job.timer, 1);
  }

  #finish(groupId: string, job: Job): CoordinatorResult<null> {
    const group = this.#state.groups.get(groupId);
    if (!(group instanceof ConsumerGroup)) return EMPTY_RESULT;
    const draft = new GroupDraft(group);
    let hasChanged = false;
    for (const { regex, matches } of job.patterns) {
      // The last subscriber dropped the regex during the resolution.
      if (!group.data.subscribedRegexes.has(regex)) continue;
      const topics = [...job.filterAuthorizedTopics(matches)].sort();
      const before = group.data.resolvedRegexes.get(regex)?.topics ?? [];
      if (!sameNames(before, topics)) hasChanged = true;
      const resolved = { topics, version: job.image.provenance.offset, timestampMs: job.startedMs };
      draft.push(regexRecord(groupId, regex, resolved));
    }
    const hash = groupHash(this.#state.metadata(), draft.group.data);
    if (hasChanged || hash !== group.data.metadataHash) {
      draft.push(groupEpochRecord(groupId, group.groupEpoch + 1, hash));
    }
    return writeResult(draft.records, null);
  }
}

function compile(regex: string): RE2JS | Rejection {
  const pattern = compileBoundedPattern(regex, {
    maxLength: GROUP_LIMITS.regexLength,
    maxProgramSize: GROUP_LIMITS.regexProgramSize,
  });
  if (typeof pattern !== 'string') return pattern;
  const quoted = regex.slice(0, MAX_QUOTED_LENGTH);
  return new Rejection(
    ErrorCode.INVALID_REGULAR_EXPRESSION,
    `SubscribedTopicRegex \`${quoted}\` is not a valid regular expression: ${pattern}.`,
  );
}
