import type { ConfigReader } from '../config-reader.ts';
import { nearestName } from '../../base/nearest-name.ts';

const JAVA_PACKAGE = 'org.apache.kafka.coordinator.group.assignor';

/** The built-in assignors, keyed by both names that Kafka accepts: the short name and the class name. */
export const SERVER_ASSIGNORS = {
  'group.consumer.assignors': new Map([
    ['uniform', 'uniform'],
    ['range', 'range'],
    [`${JAVA_PACKAGE}.UniformAssignor`, 'uniform'],
    [`${JAVA_PACKAGE}.RangeAssignor`, 'range'],
  ]),
  'group.share.assignors': new Map([
    ['simple', 'simple'],
    [`${JAVA_PACKAGE}.SimpleAssignor`, 'simple'],
  ]),
  'group.streams.assignors': new Map([
    ['sticky', 'sticky'],
    ['org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor', 'sticky'],
  ]),
} as const;

type AssignorConfig = keyof typeof SERVER_ASSIGNORS;

/**
 * Returns a problem for each configured assignor that does not exist. Kafka also fails to start in this case;
 * falling back to another assignor would silently change group assignments.
 */
export function assignorProblems(config: ConfigReader): (readonly [AssignorConfig, string])[] {
  const problems: (readonly [AssignorConfig, string])[] = [];
  for (const name of Object.keys(SERVER_ASSIGNORS) as AssignorConfig[]) {
    const known = SERVER_ASSIGNORS[name];
    for (const requested of config.get(name)) {
      if (known.has(requested)) continue;
      const nearest = nearestName(requested, known.keys());
      const hint = nearest === null ? '' : ` (did you mean ${nearest}?)`;
      const allowed = [...new Set(known.values())].join(', ');
      problems.push([
        name,
        `unknown assignor ${requested}${hint}; Odradek does not load Java classes; allowed: ${allowed}`,
      ]);
    }
  }
  return problems;
}
