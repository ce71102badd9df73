/**
 * Settings that protect data. Kafka ignores a misspelled one, which leaves the node open or deletes records
 * early, so here the mistake prevents startup.
 */
import { listOf, type Settings } from '../settings.ts';
import { ignoredReason } from './ignored-configs.ts';

const IGNORED_SETTINGS = 'odradek.ignored.settings';

const PROTECTIVE_NAMES: readonly RegExp[] = [
  /^(ssl|sasl|security|authorizer|principal|delegation\.token|odradek\.gateway)\./,
  /^(super\.users|allow\.everyone\..*|connections\.max\.reauth\.ms|odradek\.console\.read\.only)$/,
  /^(listeners|listener\.security\.protocol\.map|log\.dirs?|metadata\.log\.dir|delete\.topic\.enable)$/,
  /retention|cleanup\.policy|compaction\.lag|^log\.flush\.interval/,
  /replication\.factor|min\.(insync|isr)|^unclean\.leader\.election\.enable/,
];

/** Common names for a durability setting that are too far from its own to count as a typo. */
const SYNONYMS: readonly (readonly [RegExp, string])[] = [
  [
    /^((default|log|topic)\.)?min(imum)?\.?(isrs?|in\.?sync)(\.(replicas?|count|size))?$/,
    'min.insync.replicas',
  ],
  [
    /^((default|log|allow|enable)\.)?unclean\.(leader\.)?elections?(\.enabled?)?$/,
    'unclean.leader.election.enable',
  ],
  [/^((default|num)\.(replicas|replication|rf)|topic\.replication\.factor)$/, 'default.replication.factor'],
  [/^transaction\.state\.(log\.)?min\.in\.?sync/, 'transaction.state.log.min.isr'],
  [/^share\.coordinator\.state\.(topic\.)?min\.in\.?sync/, 'share.coordinator.state.topic.min.isr'],
];

export function settingWithSynonym(name: string): string | null {
  return SYNONYMS.find(([pattern]) => pattern.test(name.replaceAll('-', '.')))?.[1] ?? null;
}

export function isProtective(name: string): boolean {
  return PROTECTIVE_NAMES.some((pattern) => pattern.test(name)) && ignoredReason('broker', name) === null;
}

/**
 * Returns the error for a setting that has no effect but was meant to be a protective one, or null if the
 * user has chosen to ignore it.
 * @param name null if it must not be shown
 */
export function protectionProblem(settings: Settings, name: string | null, message: string): string | null {
  const problem = `${message} It affects security or durability, so correct or remove it`;
  if (name === null) return problem;
  return listOf(settings, IGNORED_SETTINGS).includes(name)
    ? null
    : `${problem}, or set ${IGNORED_SETTINGS}=${name}`;
}
