/** The options that select a schema registry. `produce` and `consume` load this file even without them. */
import type { Command } from 'commander';
import type { ConnectionFlags } from '../command-options.ts';

export const DEFAULT_REGISTRY_URL = 'http://127.0.0.1:8081';

const REGISTRY_PROPERTY = /^\s*(schema\.registry|basic\.auth|bearer\.auth)\./;

/** In place of a URL, this rules out the default registry too. */
export const NO_REGISTRY = 'none';

export interface RegistryFlags extends ConnectionFlags {
  readonly schemaRegistryUrl?: string;
  /** The `name=value` pairs of `-X` that configure the registry's client. */
  readonly registryProperty?: readonly string[];
}

/** Call this after adding `-X`, from which it takes the properties that a Kafka client would reject. */
export function withRegistryOptions(command: Command): Command {
  return command
    .option(
      '--schema-registry-url <url>',
      `schema registry to use, or none (default: schema.registry.url from the profile, or ${DEFAULT_REGISTRY_URL})`,
    )
    .on('option:property', (text: string) => {
      if (!REGISTRY_PROPERTY.test(text)) return;
      const { property = [], registryProperty = [] } = command.opts<RegistryFlags>();
      command.setOptionValue('property', property.slice(0, -1));
      command.setOptionValue('registryProperty', [...registryProperty, text]);
    });
}
