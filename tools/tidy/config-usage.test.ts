// Checks the list of no-effect settings in `src/config/validation/ignored-configs.ts` against the sources:
// a setting has an effect only if some code reads it.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { brokerConfigByName, brokerConfigNames } from '../../src/config/tables/broker.ts';
import {
  type ConfigKind,
  RESTART_REQUIRED_CONFIGS,
  ignoredReason,
} from '../../src/config/validation/ignored-configs.ts';
import { dynamicGroupConfigs } from '../../src/config/tables/group.ts';
import { topicConfigs } from '../../src/config/tables/topic.ts';
import { effectiveBrokerConfig } from '../../src/metadata/configs/effective-broker-config.ts';

const SRC_DIRECTORY = join(import.meta.dirname, '../../src');

/** Files that mention settings without acting on them: definitions, defaults and cross-setting validation. */
const NON_READERS = [
  'src/config/tables/',
  'src/config/dynamic/config-synonyms.ts',
  'src/config/sources/development-profile.ts',
  'src/config/dynamic/dynamic-broker-configs.ts',
  'src/config/validation/ignored-configs.ts',
  'src/config/validation/common-mistakes.ts',
  'src/config/validation/plugins.ts',
  'src/config/validation/parse-settings.ts',
  'src/config/validation/constraints.ts',
];

/** Maps a setting to the setting that it is parsed with. It counts as read if that other setting is read. */
const READ_WITH: ReadonlyMap<string, string> = new Map([
  ['max.connections.per.ip.overrides', 'max.connections.per.ip'],
]);

const sources = globSync('**/*.ts', { cwd: SRC_DIRECTORY })
  .filter(
    (file) => !file.endsWith('.test.ts') && !NON_READERS.some((prefix) => `src/${file}`.startsWith(prefix)),
  )
  .map((file) => readFileSync(join(SRC_DIRECTORY, file), 'utf8'))
  .join('\n');
const quotedNames = new Set(sources.match(/(?<=')[\w.-]+(?=')/g));

/** Broker settings that supply the default or a bound for an effective topic or group config. */
const readIndirectly = new Set<string | null>([
  ...Object.entries(topicConfigs)
    .filter(([name]) => ignoredReason('topic', name) === null)
    .flatMap(([, { serverDefaults }]) => serverDefaults as readonly string[]),
  ...Object.entries(dynamicGroupConfigs)
    .filter(([name]) => ignoredReason('group', name) === null)
    .flatMap(([, { serverDefault, serverMin, serverMax }]) => [serverDefault, serverMin, serverMax]),
]);

function isRead(name: string): boolean {
  // Code that all group types share reads their configs with the type as a variable.
  const withoutGroupType = /^(?:consumer|share|streams)(\..+)$/.exec(name)?.[1];
  if (withoutGroupType !== undefined && sources.includes(`type}${withoutGroupType}\``)) return true;
  return quotedNames.has(READ_WITH.get(name) ?? name) || readIndirectly.has(name);
}

test('a setting is read in the sources if and only if it is not listed as having no effect', () => {
  const violations: string[] = [];
  const kinds: readonly (readonly [ConfigKind, Iterable<string>])[] = [
    ['broker', brokerConfigNames()],
    ['topic', Object.keys(topicConfigs)],
    ['group', Object.keys(dynamicGroupConfigs)],
  ];
  for (const [kind, names] of kinds) {
    for (const name of names) {
      const hasEffect = ignoredReason(kind, name) === null;
      if (hasEffect && !isRead(name))
        violations.push(
          `${kind} config ${name} is never read: add it to src/config/validation/ignored-configs.ts`,
        );
      if (!hasEffect && isRead(name))
        violations.push(
          `${kind} config ${name} is read: remove it from src/config/validation/ignored-configs.ts`,
        );
    }
  }
  assert.deepEqual(violations, [], 'after fixing these, run node tools/generate-config-docs.ts');
});

test('a file that reads a dynamic config uses the effective configuration', () => {
  const violations: string[] = [];
  for (const file of globSync('**/*.ts', { cwd: SRC_DIRECTORY })) {
    if (file.endsWith('.test.ts') || file.startsWith('config/')) continue;
    const text = readFileSync(join(SRC_DIRECTORY, file), 'utf8');
    if (text.includes(`${effectiveBrokerConfig.name}(`)) continue;
    for (const [, name = ''] of text.matchAll(/config\.get(?:ForListener)?\((?:\w+, )?'([\w.]+)'\)/g)) {
      const isDynamic =
        brokerConfigByName(name)?.updateMode !== 'read-only' && !RESTART_REQUIRED_CONFIGS.has(name);
      if (isDynamic)
        violations.push(`${file} reads ${name} only at startup: use ${effectiveBrokerConfig.name}`);
    }
  }
  assert.deepEqual(violations, []);
});
