import { ConfigurationsDelta } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import type { ConfigRules } from './config-rules.ts';

/** The subset of `ControllerContext` needed to validate configs. */
export interface ConfigContext {
  readonly configRules: ConfigRules;
  readonly state: { readonly image: Pick<MetadataImage, 'cluster' | 'configs' | 'features' | 'topics'> };
}

/** Returns a copy of the context with the ConfigRecords among `records` applied. */
export function withConfigRecords(
  { configRules, state }: ConfigContext,
  records: readonly MetadataRecord[],
): ConfigContext {
  const { cluster, configs, features, topics } = state.image;
  const delta = new ConfigurationsDelta(configs);
  for (const record of records) if (record.type === 'ConfigRecord') delta.replay(record.value);
  return { configRules, state: { image: { cluster, configs: delta.apply(), features, topics } } };
}
